package spread

const command = "qadd"
