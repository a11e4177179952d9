/**
 * Tells whether a stored result counts for the next release.
 *
 * The first line of verify/results/candidate.txt is the candidate commit. Each further line is a later fix, with words
 * from the names of the checks that must be repeated after it.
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

export class Candidate {
  /** The commits after the last release, oldest first. */
  readonly #hashes: readonly string[]
  readonly #ofProduct: readonly string[]
  readonly #lines: readonly { readonly commit: string; readonly at: number; readonly words: readonly string[] }[]

  constructor(
    folder: string = checkout,
    release = releases.at(-1),
    text = readFileSync(join(folder, candidateFile), "utf8"),
  ) {
    const list = (...paths: string[]): string[] =>
      execFileSync("git", ["rev-list", "--reverse", "--topo-order", `${release}..HEAD`, "--", ...paths], {
        cwd: folder,
        encoding: "utf8",
      }).match(/\w+/g) ?? []
    this.#hashes = list()
    this.#ofProduct = list(...product, ...besideProduct)
    this.#lines = (text.match(/^\w.*/gm) ?? []).map((line) => {
      const [commit = "", ...words] = line.trim().split(/\s+/)
      return { commit, at: this.#indexOf(commit), words }
    })
  }

  #indexOf(commit: string): number {
    return commit.length < hashLengthMin ? -1 : this.#hashes.findIndex((hash) => hash.startsWith(commit))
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

  /** Whether a result of this commit counts for the check with this name. */
  readonly counts = (commit: string, name: string): boolean => {
    const index = this.#indexOf(commit)
    const outdates = (words: readonly string[], line: number): boolean =>
      line === 0 || words.some((word) => name.includes(word))
    return (
      this.commit !== undefined && this.#lines.every(({ at, words }, line) => at <= index || !outdates(words, line))
    )
  }
}

/** Returns the commit that a new result belongs to. Undefined: the checkout differs from its commit. */
export function checkedCommit(): string | undefined {
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: checkout, encoding: "utf8" }).trim()
  if (git("status", "--porcelain", "--", ".", ":!verify/results") === "") return git("rev-parse", "--short=8", "HEAD")
  process.stderr.write("there are changes without a commit, so no result is stored\n")
  return undefined
}
