/** Installs a project of the packed package as a user would: a copy of its folder, with the package file. */
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, installer, repository, run, runOk, Skip, tail, temporaryDirectory } from "../work.js"

const timeoutMs = 900_000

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
  const { file, content } = await pack()
  cpSync(join(content, folder), project, { recursive: true })
  const manifest = join(project, "package.json")
  writeFileSync(manifest, readFileSync(manifest, "utf8").replaceAll(/file:[./]+/g, `file:${file}`))
  await installIn(project)
}

/** Installs the package with its dependencies in the folder `project`, and returns its root. Errors: `Skip`. */
export async function installPackage(project: string): Promise<string> {
  const dependencies = { ottla: `file:${(await pack()).file}` }
  writeFileSync(join(project, "package.json"), JSON.stringify({ private: true, dependencies }))
  await installIn(project)
  return join(project, "node_modules", "ottla")
}

async function installIn(project: string): Promise<void> {
  const install = ["install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--loglevel=error"]
  const { code, stderr } = await run("npm", install, { cwd: project, timeoutMs })
  if (code !== 0 && /ENOTFOUND|ECONNREFUSED|EAI_AGAIN|ETIMEDOUT/.test(stderr))
    throw new Skip(`npm could not reach its registry: ${tail(stderr, 2)}`)
  expect(code === 0 && existsSync(join(project, "node_modules", "ottla")), `npm install: ${tail(stderr, 20)}`)
}
