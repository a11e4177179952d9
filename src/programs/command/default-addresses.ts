/** The addresses that commands use if no flag, variable or profile names others. */
export const defaultBootstrap = "127.0.0.1:9092"
export const defaultRegistry = "http://127.0.0.1:8082"
