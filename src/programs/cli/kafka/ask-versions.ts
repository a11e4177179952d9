/** Requests the API versions and features of one broker, within a time limit. */
import type { Admin } from "../../../client/index.js"
import { describeError } from "../../../client/connections/unreachable-addresses.js"
import { type PeerAddress, PeerError } from "../../../core/net/peer.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { CommandError, exitCodes } from "../../command/errors.js"
import { commandTimeoutMs } from "../../command/session.js"
import { version } from "../../command/version.js"

/** Errors: CommandError if the broker cannot be reached or does not respond. */
export async function askVersions(
  admin: Pick<Admin, "connectTo">,
  { host, port }: PeerAddress,
): Promise<ResponseOf<typeof apiVersions>> {
  const connection = admin.connectTo({ host, port })
  try {
    const request = { clientSoftwareName: "ottla", clientSoftwareVersion: version }
    return (await connection.request(apiVersions, request, { timeoutMs: commandTimeoutMs })).response
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    const exitCode = error.code === "timed out" ? exitCodes.timedOut : exitCodes.failed
    throw new CommandError(describeError(error, connection.address), exitCode)
  } finally {
    connection.close()
  }
}
