/** A gap is a range of offsets without a record for the group: copies for other groups, aborted records and markers. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { onlyForHeader, onlyForText } from "../../../core/protocol/job-headers.js"
import { brokerPort } from "../../../programs/node/fixtures/broker-world.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { workerAt } from "../fixtures/plain-worker.js"

const kinds = ["plain", "plain without holds", "id", "id without holds", "position"] as const
type Kind = (typeof kinds)[number]

/** One worker, and the writers of its partition. */
class Story {
  /** The parameters that name the consumer. */
  own: Record<string, string> = {}

  constructor(
    readonly g: GatewayWorld,
    private readonly client: ClientCore,
    private readonly kind: Kind,
  ) {}

  /** Each letter is one offset: `r` a record, `c` a copy for another group. */
  async store(letters: string): Promise<void> {
    const headers = { [onlyForHeader]: onlyForText("t", "other") }
    const records = [...letters].map((letter) => ({ topic: "t", value: "", ...(letter === "c" && { headers }) }))
    await this.client.producer().sendAll(records)
  }

  /** Adds two offsets: a record and a marker. */
  async transaction(end: "commit" | "abort"): Promise<void> {
    const transaction = await this.client.producer({ transactionalId: end }).begin()
    await transaction.send({ topic: "t", value: "" })
    await transaction[end]()
  }

  async call(path: string, body?: object, g: GatewayWorld = this.g): Promise<number[]> {
    const json = await workerAt(g).call(`${path}?${new URLSearchParams(this.own)}`, body)
    if (this.kind === "position" && json.position) this.own = { position: String(json.position) }
    if (this.kind.startsWith("id") && json.consumer_id) this.own = { consumer_id: String(json.consumer_id) }
    return json.messages?.map(({ offset }) => Number(offset))
  }

  commit(offset: number): Promise<unknown> {
    return this.call("offsets", { offsets: { t: { 0: offset } } })
  }

  seek(offset: number): Promise<unknown> {
    return this.call("seek", { topic: "t", partition: 0, offset })
  }

  /** The poll must return these offsets, and then the group must have this commit. */
  async polls(offsets: readonly number[], committed: number, g: GatewayWorld = this.g): Promise<void> {
    const polled = await this.call("poll", undefined, g)
    const [stored] = await this.client.admin().listGroupOffsets("g")
    assert.deepEqual([polled, Math.max(0, Number(stored?.offset ?? 0))], [offsets, committed])
  }
}

function rule(name: string, forKinds: readonly Kind[], play: (story: Story) => Promise<void>): void {
  for (const kind of forKinds)
    test(`${name}: ${kind}`, () =>
      inGatewayWorld(
        async (g) => {
          await g.t.createTopic("t")
          await using client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:${brokerPort}` })
          const story = new Story(g, client, kind)
          await story.call("subscribe", { topics: ["t"], hold: !kind.endsWith("without holds") })
          await play(story)
        },
        { settings: { "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1" } },
      ))
}

rule("a poll commits the gap after the committed offset, and no record", kinds, async (story) => {
  await story.store("cc")
  await story.polls([], 2)
  await story.store("rrc")
  await story.polls([2, 3], 2)
  await story.polls([], 2)
  await story.commit(3)
  await story.polls([], 3)
  await story.commit(4)
  await story.polls([], 5)
  await story.transaction("abort")
  await story.polls([], 7)
  await story.transaction("commit")
  await story.polls([7], 7)
  await story.commit(8)
  await story.polls([], 9)
})

rule("a seek back reads again after the commit of a gap", kinds, async (story) => {
  await story.store("rrc")
  await story.polls([0, 1], 0)
  await story.commit(2)
  await story.polls([], 3)
  await story.seek(1)
  assert.deepEqual(await story.call("poll"), [1])
  await story.commit(2)
  await story.polls([], 3)
})

const withOpenSeeks: readonly Kind[] = ["plain without holds", "id without holds", "position"]

rule("a gap after a seek that is not committed commits no record", withOpenSeeks, async (story) => {
  await story.store("rrc")
  await story.polls([0, 1], 0)
  await story.commit(1)
  await story.store("rc")
  await story.seek(4)
  await story.polls([], 1)
})

rule("a gap does not undo a commit that has moved back", withOpenSeeks.slice(0, 2), async (story) => {
  await story.store("rr")
  await story.polls([0, 1], 0)
  await story.commit(2)
  await story.commit(1)
  await story.store("c")
  await story.polls([], 1)
})

rule("the position of a seek back stays valid when gaps are committed", ["position"], async (story) => {
  await story.store("rr")
  await story.polls([0, 1], 0)
  await story.commit(2)
  const before = story.own
  await story.seek(0)
  const sought = story.own
  story.own = before
  for (const committed of [3, 4]) {
    await story.store("c")
    await story.polls([], committed)
  }
  for (const _ of [1, 2]) {
    story.own = sought
    await story.polls([0, 1], 4)
  }
})

rule("another gateway commits the gap that a position has passed", ["position"], async (story) => {
  const other = story.g.another().g
  await story.store("rc")
  await story.polls([0], 0)
  await story.commit(1)
  await story.polls([], 2, other)
  await other.gateway.close()
})
