/**
 * Tests Ottla's producer with a broker that returns errors for records that it has stored. A leader does this if it
 * loses its partition before it can acknowledge them.
 *
 * The producer gives up one record with an unknown outcome and then sends others. The topic must contain each record
 * once, at its acknowledged offset. The broker is real; the test inserts the errors into its responses.
 */
import { ClientCore } from "../../src/client/core.js"
import { createNodeEnv } from "../../src/core/env/node/index.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { refusingStored } from "../../src/core/sim/refused-answers.js"
import type { Check } from "../check.js"
import { expect, expectEqual } from "../work.js"

export const unknownOutcomes: Check = {
  name: "ottla-client-unknown-outcomes",
  about: "Ottla's own client",
  needsCalm: "it needs an exact sequence of errors",
  async run({ bootstrap, topic: nameOf }) {
    const topic = nameOf("unknown-outcomes")
    let errorCode: number = Errors.NONE
    const env = refusingStored(createNodeEnv({ native: false, timersKeepAlive: true }), () => errorCode)
    await using client = new ClientCore(env, { bootstrap })
    const producer = client.producer({ linger: 0, deliveryTimeout: 1_000 })
    const send = async (value: string) => `${value} at ${(await producer.send({ topic, partition: 0, value })).offset}`
    const returned = [await send("begin")]
    errorCode = Errors.NOT_LEADER_OR_FOLLOWER
    const givenUp = await send("a").catch((error: Error) => error.message)
    expect(givenUp.includes("may have been stored"), givenUp)
    errorCode = Errors.NONE
    returned.push(await send("b"), await send("c"))
    const stored: string[] = []
    for await (const { value, offset } of client.consumer({ topics: [topic], from: "earliest" })) {
      stored.push(`${String(value)} at ${offset}`)
      if (String(value) === "c") break
    }
    expectEqual(stored, ["begin at 0", "a at 1", "b at 2", "c at 3"], "stored records")
    expectEqual(returned, ["begin at 0", "b at 2", "c at 3"], "offsets that the producer received")
    return `${stored.length} records`
  },
}
