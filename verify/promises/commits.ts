/**
 * Builds an earlier commit from git, with the dependencies and the build script of that commit.
 *
 * The build is kept for later runs. The files of the checkout do not change.
 */
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { runOk } from "../harness/processes.js"

const buildTimeoutMs = 600_000

/**
 * Returns the complete hash of a commit, and fetches the commit if the clone at `root` does not have it.
 *
 * Rejects with a message that says what to do.
 */
export async function findCommit(root: string, commit: string): Promise<string> {
  const options = { cwd: root, env: { GIT_TERMINAL_PROMPT: "0" } }
  const git = (...args: string[]): Promise<string> => runOk("git", args, options)
  const hashOf = async (name: string): Promise<string> =>
    (await git("rev-parse", "--quiet", "--verify", "--end-of-options", `${name}^{commit}`)).trim()
  try {
    return await hashOf(commit).catch(async () => {
      await git("fetch", "--quiet", "--no-tags", "--end-of-options", "origin", commit)
      return hashOf("FETCH_HEAD")
    })
  } catch (error) {
    throw new Error(
      `this clone does not have the commit ${commit}, and it cannot be fetched from origin. Use a clone with the whole history (git fetch --unshallow).\n${(error as Error).message.trim()}`,
    )
  }
}

/** Returns the root of the build, which is a folder in `work`. */
export async function buildCommit(root: string, work: string, hash: string): Promise<string> {
  const folder = join(work, `commit-${hash}`)
  if (!existsSync(folder)) {
    // The folder gets its name last, so that an interrupted run leaves no incomplete sources under that name.
    const unpacked = `${folder}.partial`
    const archive = join(unpacked, "sources.tar")
    rmSync(unpacked, { recursive: true, force: true })
    mkdirSync(unpacked, { recursive: true })
    await runOk("git", ["archive", "--output", archive, hash], { cwd: root })
    await runOk("tar", ["-xf", archive], { cwd: unpacked })
    rmSync(archive)
    renameSync(unpacked, folder)
  }
  await runOk(process.execPath, [join("scripts", "prepare.mjs")], { cwd: folder, timeoutMs: buildTimeoutMs })
  return folder
}
