package producers

// Timer is the Origin.Transport of a timer's message, as the inbox's statements write it.
const Timer = "timer"
