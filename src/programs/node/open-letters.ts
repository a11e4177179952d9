/** Finds the first open dead letter for the retention of a broker. It uses the client, so it agrees with `peek`. */
import type { LetterSearch, OpenLetter } from "../../broker/queues/letter-retention.js"
import { ClientCore } from "../../client/core.js"
import { unobserved } from "../../client/tracing/observer.js"
import type { Env } from "../../core/env/env.js"
import type { PeerAddress } from "../../core/net/peer.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"

const searchMsMax = 120_000

export interface OwnBroker {
  readonly env: Env
  readonly address: PeerAddress
  readonly security: ConnectionSecurity | undefined
  readonly stopped: AbortSignal
}

/** See `FindOpenLetter`. */
export async function findOpenLetter(
  { env, address: { host, port }, security, stopped }: OwnBroker,
  { groupId, topic, partition, below }: LetterSearch,
): Promise<OpenLetter | Error> {
  const bootstrap = `${host.includes(":") ? `[${host}]` : host}:${port}`
  const settings = { bootstrap, clientId: "ottla-retention", allowAutoTopicCreation: false, logger: {} }
  const client = new ClientCore(env, settings, unobserved, security)
  let isCutShort = false
  const cutShort = (): void => {
    isCutShort = true
    void client.close()
  }
  const timer = env.timers.after(searchMsMax, cutShort)
  stopped.addEventListener("abort", cutShort)
  try {
    const offset = await client.deadLetters({ group: groupId, deadLetterTopic: topic }).firstOpen(partition, below)
    const { error } = (await client.impatientAdmin().describeGroups([groupId]))[0]!
    const hasGroup = error?.code !== "GROUP_ID_NOT_FOUND"
    // A closed consumer ends as if there were no more letters.
    return isCutShort ? new Error(`the search has not ended within ${searchMsMax} ms`) : { offset, hasGroup }
  } catch (error) {
    // Users write the progress, so no error in it may stop the broker.
    return error instanceof Error ? error : new Error(String(error))
  } finally {
    timer.cancel()
    stopped.removeEventListener("abort", cutShort)
    await client.close()
  }
}
