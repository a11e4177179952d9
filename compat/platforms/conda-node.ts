/** Installs a version of Node.js from conda-forge into the work directory. */
import { join } from "node:path"
import { installed, installer, workDirectory } from "../work.js"

/** Returns the path of `program` in the folder `name`. Errors: Skip. */
export const condaNode = installer((name: string, program: string, ...wanted: string[]): Promise<string> => {
  const folder = join(workDirectory, "platforms", name)
  return installed(join(folder, program), "micromamba", [
    "create",
    "-q",
    "-y",
    "-p",
    folder,
    "-c",
    "conda-forge",
    ...wanted,
  ])
})
