/**
 * UnregisterBroker: deletes the registration of a broker (KIP-631).
 *
 * Beyond Kafka: tag 10000 asks the controller to refuse the directories of the broker or voter with this id from now
 * on. In the response, it confirms this.
 */
import { bool, int16, int32, string } from "../field.js"
import { api } from "../message.js"

export const unregisterBroker = api({
  name: "UnregisterBroker",
  key: 64,
  versions: "0",
  flexible: "0+",
  listeners: ["broker", "controller"],
  request: {
    brokerId: int32(),
    retires: bool({ taggedVersions: "0+", tag: 10_000 }),
  },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+" }),
    isRetired: bool({ taggedVersions: "0+", tag: 10_000 }),
  },
})
