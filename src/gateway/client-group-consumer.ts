/**
 * Opens consumers of groups for the gateway.
 *
 * Each has its own client, so that a waiting poll delays no other request. If the cluster lacks the consumer protocol,
 * the classic one is used.
 */
import { ClientCore } from "../client/core.js"
import { AuthenticationError, GroupError } from "../client/errors.js"
import { unobserved } from "../client/observer.js"
import type { Env } from "../env/env.js"
import type { ConnectionSecurity } from "../security/connection-security.js"
import type { GroupConsumerConfig, OpenGroupConsumer } from "./group-sessions.js"

/** For each consumer; there may be a thousand. */
const readAheadBytes = 1 << 20

/** Errors of the returned function: ConfigError. */
export const openGroupConsumer =
  (env: Env, bootstrap: string | readonly string[], security?: ConnectionSecurity): OpenGroupConsumer =>
  (config, onRevoked) => {
    const client = new ClientCore(
      env,
      { bootstrap, clientId: "ottla-gateway", allowAutoTopicCreation: false },
      unobserved,
      security,
    )
    let resolveJoined = () => {}
    const joined = new Promise<void>((resolve) => {
      resolveJoined = resolve
    })
    const join = (groupProtocol: GroupConsumerConfig["groupProtocol"]) => {
      const limits = { maxBytes: readAheadBytes, maxPartitionBytes: readAheadBytes, bufferBytes: readAheadBytes }
      const consumer = client.consumer({ ...config, ...limits, groupProtocol })
      consumer.onRebalance(({ type, partitions }) => {
        if (type === "assigned") resolveJoined()
        else onRevoked(partitions)
      })
      return consumer
    }
    let consumer = join(config.groupProtocol)
    return {
      joined,
      get assignment() {
        return consumer.assignment
      },
      get memberId() {
        return consumer.memberId
      },
      position: (topic, partition) => consumer.position(topic, partition),
      async poll(options) {
        try {
          return await consumer.poll(options)
        } catch (error) {
          // The error can be from the time between the expiry of a token and the first request with the next one.
          if (error instanceof AuthenticationError) return consumer.poll(options)
          if (!(error instanceof GroupError && error.code === "UNSUPPORTED_VERSION")) throw error
          await consumer.close()
          consumer = join("classic")
          return consumer.poll(options)
        }
      },
      commit: (offsets) => consumer.commit(offsets),
      seek: (topic, partition, to) => consumer.seek(topic, partition, to),
      close: () => client.close(),
    }
  }
