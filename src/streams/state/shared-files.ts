/** Refuses applications and stores that would share files, because the file system ignores letter case. */
import { ConfigError } from "../../client/errors.js"
import type { Disk } from "../../core/env/env.js"
import { ignoresCase } from "../../core/env/letter-case.js"

/** Has the id of the application where case is ignored, and is empty elsewhere. */
const ownerFile = "application-id"
const ownerBytesMax = 4096

const refusal = (what: string, one: string, other: string): ConfigError =>
  new ConfigError(
    `the ${what} ${one} and ${other} would share files, because the file system of stateDir ignores letter case: rename one of them`,
  )

/** The caller has locked the folder. Errors: ConfigError, DiskError. */
export async function refuseSharedFiles(
  disk: Disk,
  folder: string,
  applicationId: string,
  stores: readonly string[],
): Promise<void> {
  const file = await disk.open(`${folder}/${ownerFile}`, { create: true })
  try {
    if (!(await ignoresCase(disk, folder, ownerFile))) return
    const spellings = new Map(stores.map((name) => [name.toLowerCase(), name]))
    for (const name of stores) {
      const other = spellings.get(name.toLowerCase())!
      if (other !== name) throw refusal("stores", name, other)
    }
    const owner = (await disk.readFile(file.path, ownerBytesMax)).toString()
    if (owner === applicationId) return
    if (owner.toLowerCase() === applicationId.toLowerCase()) throw refusal("applications", owner, applicationId)
    await file.truncate(0)
    await file.write([Buffer.from(applicationId)], 0)
  } finally {
    await file.close()
  }
}
