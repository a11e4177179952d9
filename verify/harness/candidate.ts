/**
 * Tells whether a stored result counts for the next release.
 *
 * The first line of verify/results/candidate.txt is the candidate commit. Each further line is a later fix, with words
 * from the names of the checks that must be repeated after it.
 *
 * A result from before the candidate counts only for a check with an area: the paths that the check is about. So such
 * a check runs if its area has changed, and otherwise for each second release.
 */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { checkout, releases } from "../promises/releases.js"

const hashLengthMin = 7
const candidateFile = "verify/results/candidate.txt"
const product = ["src", "bin", "kafkajs", "deploy", "dashboards", "examples", "package.json", "package-lock.json"]
/** A change of these paths needs no check to be repeated. */
const besideProduct = [":!*.md", ":!*.test.ts", ":!*/fixtures/*"]
/** These change with each release. */
const besideAreas = [":!*.md", ":!src/services/gateway/version.ts", ":!deploy/helm/ottla/Chart.yaml"]

export class Candidate {
  /** The commits after the last release, oldest first. */
  readonly #hashes: readonly string[]
  /** The commits between the last two releases. */
  readonly #ofLastRelease: readonly string[]
  readonly #ofProduct: readonly string[]
  readonly #lines: readonly { readonly commit: string; readonly at: number; readonly words: readonly string[] }[]
  readonly #changes = new Map<string, string | undefined>()

  /** `released`: the commits of the releases, oldest first. */
  constructor(
    private readonly folder: string = checkout,
    released: readonly string[] = releases,
    text = readFileSync(join(folder, candidateFile), "utf8"),
  ) {
    const [before, last] = released.slice(-2)
    const list = (range: string, ...paths: string[]): string[] =>
      this.#git("rev-list", "--reverse", "--topo-order", range, "--", ...paths)
    this.#ofLastRelease = list(`${before}..${last}`)
    this.#hashes = list(`${last}..HEAD`)
    this.#ofProduct = list(`${last}..HEAD`, ...product, ...besideProduct)
    this.#lines = (text.match(/^\w.*/gm) ?? []).map((line) => {
      const [commit = "", ...words] = line.trim().split(/\s+/)
      return { commit, at: this.#indexOf(commit), words }
    })
  }

  #git(...args: string[]): string[] {
    return execFileSync("git", args, { cwd: this.folder, encoding: "utf8" }).match(/.+/g) ?? []
  }

  #indexOf(commit: string, hashes: readonly string[] = this.#hashes): number {
    return commit.length < hashLengthMin ? -1 : hashes.findIndex((hash) => hash.startsWith(commit))
  }

  /** Undefined: the file names none after the last release. */
  get commit(): string | undefined {
    return (this.#lines[0]?.at ?? -1) < 0 ? undefined : this.#lines[0]!.commit
  }

  /** What keeps the candidate from being released, beside missing results. */
  get problems(): string[] {
    if (this.commit === undefined) return [`${candidateFile} names no commit after the last release`]
    const isListed = (index: number): boolean =>
      index <= this.#lines[0]!.at || this.#lines.some(({ at, words }) => at === index && words.length > 0)
    return this.#ofProduct
      .filter((hash) => !isListed(this.#indexOf(hash)))
      .map((hash) => `${candidateFile} names no checks for the fix ${hash.slice(0, 8)}`)
  }

  /** The words of fixes that are in none of the names, and so would repeat nothing. */
  unknownWords(names: readonly string[]): string[] {
    return this.#lines.flatMap(({ words }) => words).filter((word) => !names.some((name) => name.includes(word)))
  }

  readonly isAfterRelease = (commit: string): boolean => this.#indexOf(commit) >= 0

  /** Whether the commit has the candidate and all its fixes, whichever checks these name. */
  readonly hasAllFixes = (commit: string): boolean =>
    this.commit !== undefined && this.#lines.every(({ at }) => at <= this.#indexOf(commit))

  /** Whether a result of this commit counts for the check with this name. */
  readonly counts = (commit: string, name: string): boolean => this.whyOutdated(commit, name) === undefined

  /** Undefined: the result counts. `area` has paths in the form of git. */
  whyOutdated(commit: string, name: string, area?: readonly string[]): string | undefined {
    const index = this.#indexOf(commit)
    const [candidate, ...fixes] = this.#lines
    const fix = fixes.find(({ at, words }) => at > index && words.some((word) => name.includes(word)))
    if (fix !== undefined) return `the fix ${fix.commit} repeats it`
    if (this.commit !== undefined && index >= candidate!.at) return undefined
    if (area === undefined) return "it has not run on the candidate"
    if (index < 0 && this.#indexOf(commit, this.#ofLastRelease) < 0) return "it has not run for the last release"
    const changed = this.#firstChange(commit, area)
    return changed && `${changed} has changed`
  }

  #firstChange(commit: string, area: readonly string[]): string | undefined {
    const args = ["diff", "--name-only", "--no-renames", commit, "HEAD", "--", ...area, ...besideAreas]
    const key = args.join(" ")
    if (!this.#changes.has(key)) this.#changes.set(key, this.#git(...args)[0])
    return this.#changes.get(key)
  }
}

/** Returns the commit that a new result belongs to. Undefined: the checkout differs from its commit. */
export function checkedCommit(): string | undefined {
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: checkout, encoding: "utf8" }).trim()
  if (git("status", "--porcelain", "--", ".", ":!verify/results") === "") return git("rev-parse", "--short=8", "HEAD")
  process.stderr.write("there are changes without a commit, so no result is stored\n")
  return undefined
}
