/**
 * Returns names of topics, groups and subjects for shell completion. The variables or the profile name the cluster.
 *
 * It gives up quickly, because the shell waits for it.
 */
import { Client } from "../../client/index.js"
import { clientOptionsFor } from "../command/connection/connection.js"
import type { Io } from "../command/io.js"
import { registryFor } from "../command/connection/registry.js"
import { commandEnv, exitCodeOf } from "../command/session.js"

const waitMs = 1000

export async function proposals(io: Io, what: "topic" | "group" | "subject", partial: string): Promise<string[]> {
  let client: Client | undefined
  try {
    if (what === "subject") {
      const registry = await registryFor(io, commandEnv(io), {}, { timeout: waitMs, retries: 0 })
      // A shell would print or run other characters.
      return (await registry.subjects()).filter((name) => name.startsWith(partial) && /^[\w.:/@+-]+$/.test(name))
    }
    client = new Client({ ...(await clientOptionsFor(io, commandEnv(io), {})), requestTimeout: waitMs, logger: {} })
    const admin = client.impatientAdmin({ timeout: waitMs })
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
