/** Installs the programs that check the files of deploy/, from conda-forge. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { installer, onPath, run, Skip, tail, workDirectory } from "../work.js"

const packages = {
  actionlint: "actionlint=1.7.12",
  "docker-compose": "docker-compose=5.5.1",
  etcd: "etcd=3.4.16",
  helm: "kubernetes-helm=4.2.0",
  "kube-apiserver": "kubernetes-server=1.34.3",
} as const

/** Returns the path of the program. Errors: Skip. */
export const program = installer(async (name: keyof typeof packages): Promise<string> => {
  const folder = join(workDirectory, name)
  const path = join(folder, "bin", name)
  if (existsSync(path)) return path
  if (!onPath("micromamba")) throw new Skip("micromamba is missing")
  const args = ["create", "-q", "-y", "-p", folder, "-c", "conda-forge", packages[name]]
  const { code, stderr } = await run("micromamba", args, { timeoutMs: 900_000 })
  if (code !== 0) throw new Skip(`micromamba could not install ${name}: ${tail(stderr, 2)}`)
  return path
})
