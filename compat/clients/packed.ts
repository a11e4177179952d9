/** Installs a project of the packed package as a user would: a copy of its folder, with the package file. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, installer, repository, run, runOk, Skip, tail, temporaryDirectory } from "../work.js"

const timeoutMs = 900_000
const scriptMsMax = 300_000

/** Packs once for all checks. Two calls of `npm pack` at the same time would write the same files in `dist`. */
export const pack = installer(async (): Promise<{ file: string; content: string }> => {
  const packed = temporaryDirectory("packed")
  const args = ["pack", "--loglevel=error", "--pack-destination", packed]
  const file = (await runOk("npm", args, { cwd: repository, timeoutMs })).trim().split("\n").at(-1)!
  await runOk("tar", ["xzf", file], { cwd: packed })
  return { file: join(packed, file), content: join(packed, "package") }
})

/** Copies `folder` of the package to `project`, and installs its dependencies. Errors: `Skip`. */
export async function installPacked(folder: string, project: string): Promise<void> {
  cpSync(join((await pack()).content, folder), project, { recursive: true })
  await installIn(project)
}

/**
 * Installs the package with its dependencies in the folder `project`, and returns its root. Those of `others` with a
 * version `file:` are the package too. Errors: `Skip`.
 */
export async function installPackage(project: string, others: Readonly<Record<string, string>> = {}): Promise<string> {
  const manifest = JSON.stringify({ private: true, dependencies: { ...others, ottla: "file:." } })
  writeFileSync(join(project, "package.json"), manifest)
  await installIn(project)
  return join(project, "node_modules", "ottla")
}

/** Empties a project for the next installation. It keeps the other packages, so that they are installed once. */
export function clearProject(project: string): void {
  mkdirSync(project, { recursive: true })
  for (const name of readdirSync(project))
    if (name !== "node_modules") rmSync(join(project, name), { recursive: true, force: true })
  // npm would keep the earlier package, because the version is the same.
  for (const name of ["ottla", "kafkajs", ".package-lock.json"])
    rmSync(join(project, "node_modules", name), { recursive: true, force: true })
}

/** Runs a script of a project, and returns its output. Errors: the script fails. */
export async function runScript(project: string, script: string, ...args: string[]): Promise<string> {
  const options = { cwd: project, env: { NO_COLOR: "1" }, timeoutMs: scriptMsMax }
  const { code, stdout, stderr } = await run("npm", ["run", script, "--", ...args], options)
  expect(code === 0, `npm run ${script} in ${project}: exit code ${code}\n${tail(stdout + stderr, 80)}`)
  return stdout + stderr
}

async function installIn(project: string): Promise<void> {
  const manifest = join(project, "package.json")
  writeFileSync(manifest, readFileSync(manifest, "utf8").replaceAll(/file:[./]+/g, `file:${(await pack()).file}`))
  const install = ["install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--loglevel=error"]
  const { code, stderr } = await run("npm", install, { cwd: project, timeoutMs })
  if (code !== 0 && /ENOTFOUND|ECONNREFUSED|EAI_AGAIN|ETIMEDOUT/.test(stderr))
    throw new Skip(`npm could not reach its registry: ${tail(stderr, 2)}`)
  expect(code === 0 && existsSync(join(project, "node_modules", "ottla")), `npm install: ${tail(stderr, 20)}`)
}
