/**
 * Remembers which tests and checks have passed, so that the next run repeats only the others.
 *
 * `npm run check` names the file in the variable `OTTLA_PASSED`, the commit in `OTTLA_COMMIT` and the step in
 * `OTTLA_STEP`. Each line of the file has a name, the commit, the seconds and the step, separated by tabs.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs"

export interface Pass {
  readonly name: string
  readonly commit: string
  readonly seconds: number
  readonly step: string
}

const lineOf = ({ name, commit, seconds, step }: Pass): string => `${name}\t${commit}\t${seconds}\t${step}\n`

export function readPasses(file: string): Pass[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split(/\r?\n/) : []
  return lines
    .filter((line) => line !== "")
    .map((line) => {
      const [name = "", commit = "", seconds, step = ""] = line.split("\t")
      return { name, commit, seconds: Number(seconds), step }
    })
}

export const writePasses = (file: string, passes: readonly Pass[]): void =>
  writeFileSync(file, passes.map(lineOf).join(""))

export class Passed {
  readonly #names: Set<string>

  /** Without a file, nothing is remembered. */
  constructor(
    private readonly file: string | undefined,
    private readonly commit = "",
    private readonly step = "",
  ) {
    this.#names = new Set(file === undefined ? [] : readPasses(file).map(({ name }) => name))
  }

  /** Removes the variable, so that the programs that this one starts do not use the same file. */
  static ofThisStep(): Passed {
    const file = process.env.OTTLA_PASSED
    delete process.env.OTTLA_PASSED
    return new Passed(file, process.env.OTTLA_COMMIT, process.env.OTTLA_STEP)
  }

  has(name: string): boolean {
    return this.#names.has(name)
  }

  add(name: string, ms: number): void {
    const line = lineOf({ name, commit: this.commit, seconds: Math.round(ms / 1000), step: this.step })
    if (this.file !== undefined) appendFileSync(this.file, line)
  }
}
