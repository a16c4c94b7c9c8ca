package spread

const twice = 2 * depth
