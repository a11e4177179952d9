import assert from "node:assert/strict"
import { test } from "node:test"
import type { MetadataImage } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import { simulate } from "../../../core/sim/world.js"
import { MarkerSender } from "./marker-sender.js"

test("a transaction has ended only when all its partitions have their markers", async () => {
  await simulate(1, async (world) => {
    const partitions = [{ leader: 1 }, { leader: -1 }]
    const written: number[] = []
    const sender = new MarkerSender({
      env: world.addNode("broker").env,
      nodeId: 1,
      image: () => ({ topics: new Map([["t", { partitions }]]) }) as unknown as MetadataImage,
      connect: () => assert.fail("all leaders are here"),
      endpointOf: () => undefined,
      writeHere: async ({ markers }) => ({
        markers: markers.map(({ producerId, topics }) => ({
          producerId,
          topics: topics.map(({ name, partitionIndexes }) => {
            written.push(...partitionIndexes)
            return {
              name,
              partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode: Errors.NONE })),
            }
          }),
        })),
      }),
      onBroken: (error) => assert.fail(String(error)),
    })
    const result = { producerId: 7, producerEpoch: 0, isCommit: true, coordinatorEpoch: 0, transactionVersion: 2 }
    const writtenAtEnd: number[][] = []
    sender.send(
      { ...result, partitions: [{ topic: "t", partitionIds: [0, 1] }] },
      () => true,
      () => writtenAtEnd.push([...written]),
    )
    await world.sleep(1000)
    partitions[1]!.leader = 1
    await world.sleep(1000)
    assert.deepEqual(writtenAtEnd, [[0, 1]])
  })
})
