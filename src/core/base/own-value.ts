/**
 * Looks up text from users or from the network in a table of the program.
 *
 * `table[name]` would also find what every object inherits, such as `constructor` and `toString`.
 */
export const ownValue = <T>(table: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined
