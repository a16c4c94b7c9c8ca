package spread

const queued = 1
