/** Has the controller store changes of the definition of a queue. A call that changes nothing needs no controller. */
import type { Offset } from "../../core/base/ids.js"
import { valueBytesMax } from "../controller/rules/configs.js"
import type { Clock } from "../../core/env/env.js"
import type { ConfigOverrides, MetadataImage } from "../metadata/image.js"
import { groupOverrides } from "../metadata/queues.js"
import { PeerError } from "../../core/net/peer.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import { alterQueue } from "../../core/protocol/messages/queue-definitions.js"
import type { ControllerChannel } from "../requests/controller-channel.js"
import { metadataWaitMs } from "../requests/forwarding.js"
import type { PublishedMetadata } from "../requests/published-metadata.js"
import type { WantedSettings } from "./definition-changes.js"

/** Longer than an election of the controller. */
const changeTimeoutMs = 8000
/** Of the records with the settings of one queue. Each of them has the id of the group. */
const definitionBytesMax = 4 << 20

function bytesOf(groupId: string, settings: WantedSettings): number {
  const idBytes = Buffer.byteLength(groupId)
  let bytes = 0
  for (const [name, value] of settings) if (value !== "") bytes += idBytes + name.length + Buffer.byteLength(value)
  return bytes
}

export class QueueDefinitions {
  constructor(
    private readonly clock: Clock,
    private readonly metadata: PublishedMetadata,
    private readonly channel: () => ControllerChannel,
  ) {}

  /**
   * Resolves when this broker's metadata has the settings. `decide` runs again if another change came first.
   * Errors: REQUEST_TIMED_OUT; POLICY_VIOLATION for too many topics.
   */
  async change(
    groupId: string,
    decide: (own: ConfigOverrides, image: MetadataImage) => WantedSettings,
  ): Promise<ErrorCode> {
    const endMs = this.clock.monotonicMs() + changeTimeoutMs
    for (;;) {
      const { image } = this.metadata
      const own = groupOverrides(image, groupId)
      const wanted = decide(own, image)
      const changes = [...wanted]
        .map(([name, value]) => ({ name, value, expected: own.get(name) ?? "" }))
        .filter(({ value, expected }) => value !== expected)
      if (changes.length === 0) return Errors.NONE
      if (changes.some(({ value }) => Buffer.byteLength(value) > valueBytesMax)) return Errors.POLICY_VIOLATION
      const bytesMax = Math.max(definitionBytesMax, bytesOf(groupId, own))
      if (bytesOf(groupId, new Map([...own, ...wanted])) > bytesMax) return Errors.POLICY_VIOLATION
      try {
        const limit = { timeoutMs: endMs - this.clock.monotonicMs() }
        const { errorCode, metadataOffset } = await this.channel().request(alterQueue, { groupId, changes }, limit)
        const isKnown = await this.reached(metadataOffset)
        if (!isKnown) return Errors.REQUEST_TIMED_OUT
        if (errorCode !== Errors.INVALID_UPDATE_VERSION) return errorCode as ErrorCode
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
        return Errors.REQUEST_TIMED_OUT
      }
    }
  }

  reached(metadataOffset: Offset): Promise<boolean> {
    return this.metadata.until(({ offset }) => offset >= metadataOffset, metadataWaitMs)
  }
}
