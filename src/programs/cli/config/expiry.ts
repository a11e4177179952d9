/** Asks the user before a change of settings lets stored records expire, also if they cannot be counted. */
import { expiryOf, isAsAnnounced } from "../../../client/admin/settings/expiry.js"
import type { ConfigChange, ConfigResource } from "../../../client/index.js"
import type { Session } from "../../command/session.js"
import { confirm } from "../confirm.js"

/** The changes are valid. A dry run only prints the number. Errors: as `confirm`. */
export async function confirmExpiry(
  session: Session,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
  { yes, dryRun }: { readonly yes: boolean; readonly dryRun: boolean },
): Promise<void> {
  if (yes && !dryRun) return
  const { effect, announced } = await expiryOf(session.admin, resource, changes)
  if (effect === undefined) return
  const isCurrent = async (): Promise<boolean> =>
    isAsAnnounced(await expiryOf(session.admin, resource, changes, undefined, announced), announced)
  if (dryRun) session.say(`this change ${effect}`)
  else await confirm(session.io, `This change ${effect}. Continue?`, yes, isCurrent)
}
