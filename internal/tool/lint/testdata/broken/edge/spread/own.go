package spread

const depth = 1
