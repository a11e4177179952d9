/** Tells whether a stored result counts for the next release. */
import { execFileSync } from "node:child_process"
import { checkout, releases } from "../promises/releases.js"

const hashLengthMin = 7

/** Returns a test for the commits of this branch that are newer than the last release. Their hashes may be short. */
export function sinceLastRelease(folder = checkout, release = releases.at(-1)): (commit: string) => boolean {
  const hashes = execFileSync("git", ["rev-list", `${release}..HEAD`], { cwd: folder, encoding: "utf8" }).split("\n")
  return (commit) => commit.length >= hashLengthMin && hashes.some((hash) => hash.startsWith(commit))
}

/** Returns the commit that a new result belongs to. Undefined: the checkout differs from its commit. */
export function checkedCommit(): string | undefined {
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: checkout, encoding: "utf8" }).trim()
  if (git("status", "--porcelain", "--", ".", ":!verify/results") === "") return git("rev-parse", "--short=8", "HEAD")
  process.stderr.write("there are changes without a commit, so no result is stored\n")
  return undefined
}
