package spread

const queueLimit = 1
