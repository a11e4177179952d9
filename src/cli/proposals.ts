/**
 * Returns names of topics and groups for shell completion, from the cluster of OTTLA_BOOTSTRAP or the profile.
 *
 * It gives up quickly, because the shell waits for it.
 */
import { Client } from "../client/index.js"
import { clientOptionsFor } from "./connection/connection.js"
import { commandEnv, exitCodeOf } from "./session.js"

const waitMs = 1000

export async function proposals(what: "topic" | "group", partial: string): Promise<string[]> {
  let client: Client | undefined
  try {
    client = new Client({ ...(await clientOptionsFor(commandEnv(), {})), requestTimeoutMs: waitMs, logger: {} })
    const admin = client.admin({ timeoutMs: waitMs })
    const names =
      what === "topic"
        ? (await admin.listTopics()).map(({ name }) => name)
        : (await admin.listGroups()).map(({ groupId }) => groupId)
    return names.filter((name) => name.startsWith(partial))
  } catch (error) {
    if (exitCodeOf(error) !== undefined) return []
    throw error
  } finally {
    await client?.close()
  }
}
