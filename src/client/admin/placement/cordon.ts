/** Keeps new replicas off a broker that is drained: those of new topics, and those that the balancer moves. */
import type { BrokerId } from "../../../core/base/ids.js"
import { allDirectories, cordonSetting } from "../../../core/config/cordoned-directories.js"
import type { Admin } from "../admin.js"

/** Returns a line for the operator. A refusal is no error: old clusters have no cordons, and it needs AlterConfigs. */
export async function cordon(admin: Admin, id: BrokerId): Promise<string> {
  const changes = [{ name: cordonSetting, value: allDirectories }]
  const [result] = await admin.incrementalAlterConfigs([{ type: "broker", name: String(id), changes }])
  return result!.error === undefined
    ? `broker ${id} is cordoned and gets no new replicas. To undo this: ottla config unset broker/${id} ${cordonSetting}`
    : `warning: broker ${id} could not be cordoned, so it can get new replicas: ${result!.error.message}`
}
