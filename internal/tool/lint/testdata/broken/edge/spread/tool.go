package spread

const measured = depth + queued
