/**
 * Builds an earlier commit from git, with the dependencies and the build script of that commit.
 *
 * The build is kept for later runs. The files of the checkout do not change.
 */
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { ProcessError, type Processes } from "../processes.js"

/** The first release. The hash is complete, because git cannot fetch a short one. */
export const releaseCommit = "ebdbab772e0a225af68d44746cd0dbfa97229d9e"

const fetchTimeoutMs = 120_000

type Runner = Pick<Processes, "run">

/**
 * Returns the complete hash of a commit, and fetches the commit if the clone at `root` does not have it.
 *
 * Errors: ProcessError that says what to do.
 */
export async function findCommit(processes: Runner, root: string, commit: string): Promise<string> {
  const options = { cwd: root, timeoutMs: fetchTimeoutMs, env: { ...process.env, GIT_TERMINAL_PROMPT: "0" } }
  const git = (...args: string[]): Promise<string> => processes.run("git", args, options)
  const hashOf = async (name: string): Promise<string> =>
    (await git("rev-parse", "--quiet", "--verify", "--end-of-options", `${name}^{commit}`)).trim()
  try {
    return await hashOf(commit).catch(async () => {
      await git("fetch", "--quiet", "--no-tags", "--end-of-options", "origin", commit)
      return hashOf("FETCH_HEAD")
    })
  } catch (error) {
    throw new ProcessError(
      `this clone does not have the commit ${commit}, and it cannot be fetched from origin. Use a clone with the whole history (git fetch --unshallow), or name another commit with --against.\n${(error as Error).message.trim()}`,
    )
  }
}

/** Returns the root of the build, which is a folder in `work`. Errors: ProcessError. */
export async function buildCommit(processes: Runner, root: string, work: string, hash: string): Promise<string> {
  const folder = join(work, `commit-${hash}`)
  if (!existsSync(folder)) {
    // The folder gets its name last, so that an interrupted run leaves no incomplete sources under that name.
    const unpacked = `${folder}.partial`
    const archive = join(unpacked, "sources.tar")
    rmSync(unpacked, { recursive: true, force: true })
    mkdirSync(unpacked, { recursive: true })
    await processes.run("git", ["archive", "--output", archive, hash], { cwd: root })
    await processes.run("tar", ["-xf", archive], { cwd: unpacked })
    rmSync(archive)
    renameSync(unpacked, folder)
  }
  await processes.run(process.execPath, [join("scripts", "prepare.mjs")], { cwd: folder })
  return folder
}
