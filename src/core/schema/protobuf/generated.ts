/**
 * Turns the source text of an encoder or a decoder into a function. A name from a schema enters such a text only
 * through `literal`, a number only as a number, and everything else as a constant outside of the text.
 */

export const literal = (text: string): string => JSON.stringify(text)

/** A function that is generated at its first call, so that a long chain of messages needs no recursion. */
export interface Deferred<F> {
  run: F
}

export function deferred<A extends unknown[], R>(generate: () => (...args: A) => R): Deferred<(...args: A) => R> {
  const cell = { run: (...args: A): R => (cell.run = generate())(...args) }
  return cell
}

export class Source {
  private readonly constants: unknown[] = []

  /** An expression that has this value. */
  constant(value: unknown): string {
    return `constants[${this.constants.push(value) - 1}]`
  }

  /** `text` is a function, which can call the helpers by their names. */
  compile<F>(helpers: object, text: string): F {
    const body = `"use strict"; const { ${Object.keys(helpers).join(", ")} } = helpers; return ${text}`
    return new Function("helpers", "constants", body)(helpers, this.constants)
  }
}
