/** Keeps new replicas off a broker that is drained: those of new topics, and those that the balancer moves. */
import type { BrokerId } from "../../../core/base/ids.js"
import { allDirectories, cordonSetting } from "../../../core/config/cordoned-directories.js"
import type { Admin } from "../admin.js"
import { readUsage } from "./usage.js"

/** Returns a line for the operator. A refusal is no error: old clusters have no cordons, and it needs AlterConfigs. */
export async function cordon(admin: Admin, id: BrokerId): Promise<string> {
  const changes = [{ name: cordonSetting, value: allDirectories }]
  const [result] = await admin.incrementalAlterConfigs([{ type: "broker", name: String(id), changes }])
  return result!.error === undefined
    ? `broker ${id} is cordoned and gets no new replicas. To undo this: ottla config unset broker/${id} ${cordonSetting}`
    : `warning: broker ${id} could not be cordoned, so it can get new replicas: ${result!.error.message}`
}

/** Returns a line for the operator. */
export async function uncordon(admin: Admin, id: BrokerId): Promise<string> {
  const changes = [{ name: cordonSetting, operation: "delete" } as const]
  const [result] = await admin.incrementalAlterConfigs([{ type: "broker", name: String(id), changes }])
  return result!.error === undefined
    ? `broker ${id} gets new replicas again`
    : `warning: broker ${id} stays cordoned: ${result!.error.message}`
}

export const isCordoned = (directories: readonly { readonly isCordoned?: boolean | undefined }[]): boolean =>
  directories.length > 0 && directories.every((each) => each.isCordoned)

/** Returns the cordoned brokers that `moves` take replicas from. Errors: ClientError. */
export async function drainedBy(
  admin: Admin,
  moves: readonly { readonly removing: readonly BrokerId[] }[],
): Promise<BrokerId[]> {
  const leaving = new Set(moves.flatMap(({ removing }) => removing))
  const usage = leaving.size === 0 ? undefined : await readUsage(admin)
  return [...leaving].filter((id) => usage?.get(id)?.isCordoned).sort((a, b) => a - b)
}
