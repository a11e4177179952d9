/**
 * Remembers which parts of a check have passed, so that its next run repeats only the others.
 *
 * The release check keeps one such file for its steps, and gives each step one in the variable `OTTLA_PASSED`.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs"

export class Passed {
  readonly #names: Set<string>

  /** Without a file, nothing is remembered. */
  constructor(private readonly file: string | undefined) {
    this.#names = new Set(file !== undefined && existsSync(file) ? readFileSync(file, "utf8").split("\n") : [])
  }

  /** Removes the variable, so that the programs that this one starts do not use the same file. */
  static ofThisStep(): Passed {
    const file = process.env.OTTLA_PASSED
    delete process.env.OTTLA_PASSED
    return new Passed(file)
  }

  has(name: string): boolean {
    return this.#names.has(name)
  }

  add(name: string): void {
    if (this.file !== undefined) appendFileSync(this.file, `${name}\n`)
  }
}
