/** One caller sends the six basic requests in random order, and a small model judges each response. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../../verify/harness/series.js"
import { onlyForHeader, onlyForText } from "../../../core/protocol/job-headers.js"
import { SeededRandom } from "../../../core/sim/random.js"
import { type GatewayWorld, inGatewayWorld, type Json } from "../fixtures/gateway-world.js"

const kinds = ["plain", "plain without holds", "id", "id without holds", "position"] as const
/** So many empty polls of a second are shorter than the lease. */
const stepCount = 40

/** What the model knows of a partition. */
class Place {
  end = 0
  /** The offsets of the records. The others are copies for another group. */
  readonly records: number[] = []
  /** Where the next poll begins. */
  next = 0
  /** False: it may also repeat earlier records. */
  isExact = true
  /** The caller has committed or sought past all records before it. */
  passed = 0
  /** After the records of the last poll. */
  polledEnd = 0
  /** The offset of the last seek, until the next records are polled. A commit beyond it may be refused. */
  soughtTo = Number.POSITIVE_INFINITY
  isHeld = false
  hasStart = false
}

class Caller {
  readonly steps: string[] = []
  readonly #places: Place[]
  readonly #holds: boolean
  readonly #from: "earliest" | "latest"
  /** The parameters that name the consumer. */
  #own: Record<string, string> = {}
  #subscriptions = 0
  #lastCommit: Record<number, number> = { 0: 0 }

  constructor(
    private readonly g: GatewayWorld,
    private readonly kind: (typeof kinds)[number],
    private readonly random: SeededRandom,
    partitions: number,
    private readonly hasCopies: boolean,
  ) {
    this.#places = Array.from({ length: partitions }, () => new Place())
    this.#holds = kind === "plain" || kind === "id"
    this.#from = random.pick(["earliest", "latest"])
  }

  /** Undefined: it is refused, as `mayRefuse` allows. */
  async #ask(path: string, body: object | undefined, mayRefuse = false): Promise<Json | undefined> {
    const { status, text, json } = await this.g.ask(body ? "POST" : "GET", path, body)
    const got = json.messages?.map(({ partition, offset }) => `${partition}/${offset}`) ?? ""
    this.steps.push(`${path} ${JSON.stringify(body) ?? ""} ${status} ${got}`.replaceAll(/[\w.-]{40,}/g, "…"))
    if (status !== 200) assert.ok(mayRefuse && status < 500 && json.remedy, text)
    if (this.kind === "position" && json.position) this.#own = { position: String(json.position) }
    return status === 200 ? json : undefined
  }

  #record(): object {
    const partition = this.random.int(this.#places.length)
    const place = this.#places[partition]!
    const offset = place.end++
    if (this.hasCopies && this.random.int(2) === 0)
      return { partition, valueText: "a", headers: { [onlyForHeader]: onlyForText("t", "other") } }
    place.records.push(offset)
    return { partition, valueText: "a" }
  }

  async publish(): Promise<void> {
    await this.#ask("/topics/t/messages", this.#record())
  }

  async batch(): Promise<void> {
    await this.#ask("/topics/t/messages/batch", { messages: Array.from({ length: 5 }, () => this.#record()) })
  }

  /** A consumer of its own has a name, because a further subscription would otherwise be a second consumer. */
  async subscribe(): Promise<void> {
    const isPlain = this.kind.startsWith("plain")
    const options = { ...(!isPlain && { name: "one" }), ...(this.kind.endsWith("without holds") && { hold: false }) }
    const json = await this.#ask("/consumers/g/subscribe", { topics: ["t"], from: this.#from, ...options })
    if (this.kind.startsWith("id")) this.#own = { consumer_id: String(json!.consumer_id) }
    for (const place of this.#places) {
      if (!place.hasStart && this.#from === "latest") place.next = place.passed = place.end
      place.hasStart = true
      if (!isPlain) Object.assign(place, { isHeld: false, polledEnd: 0 })
      if (!this.#holds && this.#subscriptions > 0) Object.assign(place, { next: place.passed, isExact: false })
    }
    this.#subscriptions++
  }

  async poll(): Promise<void> {
    const max_records = String(this.random.between(1, 4))
    const query = new URLSearchParams({ max_records, ...this.#own })
    const json = await this.#ask(`/consumers/g/poll?${query}`, undefined, this.#subscriptions === 0)
    if (json === undefined) return
    const isDue = this.#places.some(({ isHeld, next, records }) => !isHeld && next <= (records.at(-1) ?? -1))
    assert.ok(json.messages.length > 0 || !isDue, "the poll is empty, but a partition has records")
    for (const [partition, messages] of Map.groupBy(json.messages, (each) => Number(each.partition))) {
      const [place, first] = [this.#places[partition]!, Number(messages[0]!.offset)]
      assert.ok(!place.isHeld, "a held partition is polled")
      const due = place.records.find((offset) => offset >= place.next) ?? place.end
      assert.ok(place.isExact ? first === due : first <= due, `the poll must begin at ${due}`)
      assert.ok(messages.every(({ offset }, index) => offset === place.records[place.records.indexOf(first) + index]))
      Object.assign(place, { polledEnd: Number(messages.at(-1)!.offset) + 1, isHeld: this.#holds, isExact: true })
      place.next = this.#holds ? first : place.polledEnd
      place.soughtTo = Number.POSITIVE_INFINITY
    }
    if (this.hasCopies) await this.#checkCommits()
  }

  async #checkCommits(): Promise<void> {
    const { partitions = [] } = (await this.g.get("/groups/g/lag")).json
    for (const { partition, committed_offset } of partitions as { partition: number; committed_offset: number }[]) {
      const { records, passed } = this.#places[partition]!
      const lost = records.find((offset) => offset >= passed && offset < committed_offset)
      assert.equal(lost, undefined, `the commit of partition ${partition} has passed a record`)
    }
  }

  /** Commits all or some of the polled records, or repeats the last commit. */
  async offsets(): Promise<void> {
    const how = this.random.pick(["all", "all", "some", "again"])
    if (how === "all" && this.#own.position) {
      await this.#ask("/consumers/g/offsets", this.#own)
      for (const place of this.#places) place.passed = Math.max(place.passed, place.next)
      return
    }
    const ends = this.#places.map(({ polledEnd }) => Math.max(0, polledEnd - (how === "some" ? 1 : 0)))
    const offsets = (this.#lastCommit = how === "again" ? this.#lastCommit : { ...ends })
    const given = Object.entries(offsets).map(([key, offset]) => ({ place: this.#places[Number(key)]!, offset }))
    const isOdd = given.some(
      ({ place, offset }) => offset > (place.isHeld ? place.polledEnd : Math.min(place.next, place.soughtTo)),
    )
    const body = { offsets: { t: offsets }, ...this.#own }
    if (!(await this.#ask("/consumers/g/offsets", body, this.#subscriptions === 0 || isOdd))) return
    for (const { place, offset } of given) {
      place.passed = Math.max(place.passed, offset)
      // With a position, explicit offsets also move a partition, and even back.
      if (this.kind === "position" && offset !== place.next) place.isExact = false
      if (!place.isExact) place.next = Math.max(place.next, offset)
      if (!place.isHeld || offset > place.polledEnd) continue
      place.next = Math.max(place.next, offset)
      place.isHeld = offset < place.polledEnd
    }
  }

  async seek(): Promise<void> {
    const partition = this.random.int(this.#places.length)
    const place = this.#places[partition]!
    const offset = this.random.int(place.end + 2)
    const body = { topic: "t", partition, offset, ...this.#own }
    if (!(await this.#ask("/consumers/g/seek", body, offset > place.end))) return
    Object.assign(place, { next: offset, soughtTo: offset, isExact: true, isHeld: false, hasStart: true })
    place.passed = Math.max(place.passed, offset)
  }
}

const requests = [
  "publish",
  "batch",
  "subscribe",
  "poll",
  "poll",
  "poll",
  "offsets",
  "offsets",
  "seek",
  "seek",
] as const

function play(kind: (typeof kinds)[number], seed: number): Promise<void> {
  const random = new SeededRandom(`${kind} ${seed}`)
  return inGatewayWorld(
    async (g) => {
      const partitions = random.between(1, 2)
      await g.t.createTopic("t", partitions)
      const caller = new Caller(g, kind, random, partitions, seed % 2 === 0)
      try {
        for (let step = 0; step < stepCount; step++) await caller[random.pick(requests)]()
      } catch (cause) {
        throw new Error(`seed ${seed}: ${cause}\n${caller.steps.join("\n")}`, { cause })
      }
    },
    { seed, settings: { "offsets.topic.num.partitions": "1" } },
  )
}

for (const kind of kinds)
  test(`the six basic requests work in any order: ${kind}`, async () => {
    for (let seed = 1; seed <= byTier(4, 50); seed++) await play(kind, seed)
  })
