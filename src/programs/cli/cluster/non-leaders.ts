/** Finds the brokers that run but get no leaderships, so that commands do not show them as an imbalance. */
import { surveyNodes } from "../../../client/admin/diagnosis/node-survey.js"
import { brokerTimeoutMs } from "../../../client/admin/placement/read-state.js"
import type { Admin } from "../../../client/index.js"
import type { BrokerId } from "../../../core/base/ids.js"

/** By the kind of a condition that the active controller reports about a broker. */
const reasons: ReadonlyMap<string, string> = new Map([
  ["slow-broker", "slow"],
  ["leaderships", "demoted"],
])

/** Returns the reason for each. Errors: ClientError. */
export async function nonLeaders(admin: Admin): Promise<Map<BrokerId, string>> {
  const found = new Map<BrokerId, string>()
  for (const { conditions } of (await surveyNodes(admin, brokerTimeoutMs)).reports.values())
    for (const { kind, brokerId } of conditions)
      if (brokerId >= 0 && reasons.has(kind)) found.set(brokerId, reasons.get(kind)!)
  return found
}
