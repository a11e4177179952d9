import assert from "node:assert/strict"
import { test } from "node:test"
import { comparisonRequest } from "../../../client/admin/mirror-gate.js"
import type { ComparingMirrors, MirrorComparison } from "../../../client/admin/mirror-types.js"
import { records } from "../../registry/records.js"
import { RegistryStore } from "../../registry/store.js"
import { inTwoClusters } from "../exact/fixtures/two-clusters.js"
import { loadMirrorLinks } from "../exact/links.js"
import { copyingSubject } from "../fixtures/copying-subject.js"
import { type Place, withTwoClusters } from "../translated/fixtures/two-clusters.js"
import { all } from "../translated/side.js"
import { compareClusters } from "./compare.js"
import { Findings } from "./findings.js"
import { versionsOf } from "./schema-merge.js"

const textOf = ({ differences, compared }: MirrorComparison): string =>
  [
    ...differences.map(({ isHarmful, kind, name, text }) => `${isHarmful ? "harm" : "note"} ${kind} ${name}: ${text}`),
    ...compared,
  ].join("\n")

function assertHas(comparison: MirrorComparison, ...patterns: RegExp[]): void {
  for (const pattern of patterns) assert.match(textOf(comparison), pattern)
}

const set = async (
  { admin }: Pick<Place, "admin">,
  type: "topic" | "group",
  name: string,
  setting: string,
  value: string,
) => all(await admin.incrementalAlterConfigs([{ type, name, changes: [{ name: setting, value }] }]))

async function withRegistry<T>({ client, cluster }: Place, use: (store: RegistryStore) => Promise<T>): Promise<T> {
  const store = new RegistryStore(client.cluster.env, { bootstrap: cluster.bootstrap })
  return use(store).finally(() => store.close())
}

function register(place: Place, subject: string, id: number, type: string, refersTo: string[] = []): Promise<void> {
  const references = refersTo.map((name) => ({ name, subject: name, version: 1 }))
  const record = records.schema({
    subject,
    id,
    version: 1,
    schema: `"${type}"`,
    schemaType: "AVRO",
    references,
    deleted: false,
    metadata: undefined,
    ruleSet: undefined,
  })
  return withRegistry(place, (store) => store.change(() => ({ records: [record], result: undefined })))
}

const schemasOf = (place: Place): Promise<string[]> =>
  withRegistry(place, (store) => store.read((state) => versionsOf(state).map(({ id, subject }) => `${id} ${subject}`)))

const quick = { quietMs: 0 }
const settings = { "share.coordinator.state.topic.num.partitions": "1", "log.cleaner.backoff.ms": "500" }

for (const mode of ["exact", "translated"] as const) {
  /** The mirror "m" from `a` into `b` is defined. `a` has the topic "t" with three records. */
  const rule = (name: string, story: (a: Place, b: Place, mirrors: ComparingMirrors) => Promise<void>, more = {}) =>
    test(`${mode}: ${name}`, async () => {
      await loadMirrorLinks()
      await withTwoClusters(
        async (a, b) => {
          await a.create("t", 1, { "retention.ms": "-1" })
          await a.send("t", ["1", "2", "3"])
          const mirrors = mode === "exact" ? b.admin.mirrors : b.mirrors
          const own = mode === "exact" ? {} : { "mirror.mm2.topics.enable": "false" }
          await mirrors.create({ name: "m", settings: { "bootstrap.servers": a.cluster.bootstrap, ...own } })
          if (mode === "translated") b.run("m")
          await story(a, b, mirrors)
        },
        { settings: { ...settings, ...more } },
      )
    })

  rule(
    "a complete copy has no difference, a large one is sampled, and a lost source is a difference",
    async (a, b, mirrors) => {
      await a.commit("g", "t", 2)
      for (let batch = 0; batch < 10; batch++) await a.send("t", Array(20).fill("x".repeat(100)))
      await mirrors.start("m")
      await b.has("t", await a.values("t"))
      const whole = await mirrors.compare("m")
      assert.deepEqual(whole.differences, [])
      assertHas(whole, /203 records: all common ones of 1 partition/, /1 copied with the same position/)
      assertHas(await mirrors.compare("m", { readBytes: 10_000 }), /of \d\d records.*the oldest and newest of 1/)
      assertHas(await mirrors.compare("m", { readBytes: 0 }), /unread records: no record of 1 partition/)
      a.cluster.crash(1)
      assertHas(await mirrors.compare("m"), /^harm unread/)
    },
  )

  if (mode === "exact")
    rule("after a stop, the later keys and offsets of the source are differences", async (a, _, mirrors) => {
      await set(a, "topic", "t", "cleanup.policy", "compact")
      await a.commit("g", "t", 3)
      await mirrors.start("m")
      await mirrors.promote("m", quick)
      await a.send("t", ["4"])
      await a.commit("g", "t", 4)
      assertHas(await mirrors.compare("m"), /harm keys t-0: .*missing here: 1/, /group g: it is at offset 4/)
    })

  rule("a slow producer fails a promotion, and a fence saves the quiet time", async (a, b, mirrors) => {
    await mirrors.start("m")
    const late = a.world.sleep(3000).then(() => a.send("t", ["late"]))
    await assert.rejects(mirrors.promote("m"), /producers still write to t/)
    await late
    await b.reports("m", "MIRRORING", /^$/, mirrors)
    await a.admin.mirrors.setReadOnly(["t"], true)
    const beganMs = a.world.nowMs
    await mirrors.promote("m")
    assert.ok(a.world.nowMs - beganMs < 5000)
    await b.has("t", ["1", "2", "3", "late"])
  })

  rule("a connector's group moves, and one that cannot refuses a promotion until accepted", async (a, b, mirrors) => {
    for (const group of ["g", "connect-sink", "console-consumer-1"]) await a.commit(group, "t", 1)
    await b.create("own")
    all(await b.admin.alterShareGroupOffsets("g", [{ topic: "own", partition: 0, offset: 0n }]))
    await set(a, "topic", "t", "message.timestamp.type", "LogAppendTime")
    await mirrors.start("m")
    await assert.rejects(mirrors.promote("m", { ...quick, accept: ["acl"] }), {
      code: "MIRROR_DIFFERENT",
      message: /group g: .*--accept group$/,
    })
    await a.send("t", ["4"])
    await b.has("t", ["1", "2", "3", "4"])
    const seen: MirrorComparison[] = []
    await mirrors.promote("m", { ...quick, accept: ["group"], onComparison: (each) => seen.push(each) })
    assertHas(seen[0]!, /harm group g: it is a share group in only one/, /note group console-consumer-1.*leaves it out/)
    assert.deepEqual(await b.unread("connect-sink", "t"), ["2", "3", "4"])
  })

  rule(
    "a promotion is refused if the copy has deleted unfinished jobs",
    async (a, b, mirrors) => {
      for (const [group, offset] of [
        ["waiting", 1n],
        ["finished", 3n],
      ] as const)
        all(await a.admin.alterShareGroupOffsets(group, [{ topic: "t", partition: 0, offset }]))
      await mirrors.alter("m", { "mirror.topic.properties.exclude": "retention.ms" })
      await mirrors.start("m")
      await b.has("t", ["1", "2", "3"])
      await set(b, "topic", "t", "retention.ms", "1000")
      await b.has("t", [])
      const comparison = await mirrors.compare("m")
      assertHas(comparison, /harm group waiting: .*deleted here/)
      assert.doesNotMatch(textOf(comparison), /harm group finished/)
      await assert.rejects(mirrors.promote("m", quick), /--accept group/)
    },
    { "log.retention.check.interval.ms": "1000" },
  )

  rule("a queue with waiting jobs is copied, and other settings are reported", async (a, b, mirrors) => {
    all(await a.admin.alterShareGroupOffsets("q", [{ topic: "t", partition: 0, offset: 1n }]))
    await mirrors.start("m")
    await b.has("t", ["1", "2", "3"])
    assertHas(await mirrors.compare("m"), /1 copied/)
    await mirrors.stop("m")
    await set(a, "group", "q", "share.isolation.level", "read_committed")
    assertHas(await mirrors.compare("m"), /harm group-setting q: share.isolation.level is read_uncommitted here/)
  })

  rule("each change after a stop is found", async (a, b, mirrors) => {
    await a.commit("g", "t", 1)
    await mirrors.start("m")
    await mirrors.promote("m", quick)
    assert.deepEqual((await mirrors.compare("m")).differences, [])
    await Promise.all([a.send("t", ["a"]), b.send("t", ["b"]), a.create("new"), b.create("own"), a.commit("g", "t", 3)])
    await a.admin.createPartitions([{ name: "t", count: 2 }])
    await b.admin.deleteRecords([{ topic: "t", partition: 0, before: 1n }])
    await set(a, "topic", "t", "message.timestamp.type", "LogAppendTime")
    assertHas(
      await mirrors.compare("m"),
      /harm records t-0: only the source has its records at 1 offset \(3 to 3\)/,
      /harm records t-0: (only the source has the older|.* 1 are missing)/,
      /note records t-0: only this cluster/,
      /topic new: only the source/,
      /topic own: the source lacks it/,
      /harm topic t: it has 1 partition here and 2/,
      /harm group g: .*reads records again/,
      /harm setting t: message.timestamp.type is CreateTime here/,
    )
  })

  rule("a key whose tombstone is gone in the source is found", async (a, _, mirrors) => {
    await a.create("c", 1, {
      "cleanup.policy": "compact",
      "segment.ms": "100",
      "delete.retention.ms": "100",
      "min.cleanable.dirty.ratio": "0",
    })
    await a.send("c", ["a", "b"])
    await mirrors.start("m")
    await mirrors.promote("m", quick)
    await a.producer.send({ topic: "c", key: "a", value: null })
    await a.eventually(async () => {
      await a.producer.send({ topic: "c", key: "b", value: "new" })
      assert.ok((await a.records("c")).every(({ key }) => String(key) === "b"))
    })
    assertHas(await mirrors.compare("m"), /harm keys c-0: .*never had: 1; missing here: 0; with another value: 1/)
    assertHas(await mirrors.compare("m", { readBytes: 10 }), /unread keys of c-0/)
  })

  rule(
    "a move by topic copies the schemas with their ids, and refuses a conflict of its own records",
    async (a, b, mirrors) => {
      await register(a, "t-value", 7, "long")
      await mirrors.start("m", { topics: ["t"] })
      assertHas(await mirrors.compare("m", { promotion: true }), /note schema _schemas: .*promote copies them/)
      assert.deepEqual(await schemasOf(b), [])
      await mirrors.promote("m", quick)
      await register(b, "user", 8, "int")
      await register(a, "part", 8, "string")
      await register(a, "whole", 9, "bytes", ["part"])
      await Promise.all([a.create("plain"), a.create("framed")])
      await a.producer.send({ topic: "framed", value: Buffer.from([0, 0, 0, 0, 9, 0]) })
      await mirrors.start("m", { topics: ["plain", "framed", "_schemas"] })
      await assert.rejects(mirrors.promote("m", quick), /schema whole version 1: it depends on version 1 of part/)
      await mirrors.promote("m", { ...quick, topics: ["plain"] })
      assert.deepEqual(await schemasOf(b), ["7 t-value", "8 user"])
      if (mode === "translated") return
      await a.admin.mirrors.setReadOnly(["_schemas"], true)
      await assert.rejects(
        register(a, "late", 10, "null"),
        /cannot store changes. The topic _schemas was made read-only/,
      )
    },
  )
}

const acl = (user: string, operation: "read" | "describeConfigs" = "read") =>
  ({ principal: `User:${user}`, operation, resourceType: "topic", resourceName: "orders" }) as const

test("groups and ACLs that the mirror's user cannot read refuse a promotion, unless the mirror excludes them", () =>
  inTwoClusters(
    async ({ source, mirrors }) => {
      await source.admin.createAcls([acl("link"), acl("link", "describeConfigs")])
      await source.commit("g", "orders", 5)
      await mirrors.start("m")
      await assert.rejects(mirrors.promote("m", quick), /unread groups: .*unread ACLs: /)
      await mirrors.alter("m", { "mirror.groups.include": "", "mirror.acl.include": "" })
      await mirrors.promote("m", quick)
    },
    { isSecured: true },
  ))

test("a fail-back lists what would go, and refuses a policy that removes its older records", () =>
  inTwoClusters(
    async ({ source, copy, mirrors }) => {
      const login = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.username": "admin",
        "sasl.password": "admin-secret",
      }
      await source.admin.createAcls([acl("partner")])
      await mirrors.alter("m", { ...login, "sasl.jaas.config": null })
      await mirrors.start("m")
      await mirrors.promote("m", quick)
      await source.send("orders", 5)
      await source.commit("g", "orders", 15)
      await copy.admin.deleteAcls([acl("partner")])
      await copy.admin.deleteRecords([{ topic: "orders", partition: 0, before: 4n }])
      await set(copy, "topic", "orders", "cleanup.policy", "compact")
      assertHas(await mirrors.compare("m"), /harm acl allow User:partner read on topic orders: only the source/)
      const back = source.admin.mirrors
      await back.create({ name: "back", settings: { "bootstrap.servers": copy.bootstrap, ...login } })
      await set(copy, "topic", "orders", "retention.ms", "-1")
      assertHas(
        await back.compare("back", { failBack: true }),
        /harm setting orders: retention.ms .* Raise it first/,
        /harm records orders-0: .*5 offsets \(10 to 14\). They are saved and removed/,
        /harm group g: its offset in orders-0 changes from 15 to 10/,
        /harm acl allow User:partner .*removed/,
      )
      await assert.rejects(back.start("back", { failBack: true }), /cleanup.policy.*--accept setting$/)
      assert.deepEqual([await source.endOf("orders"), (await back.describe("back")).topics], [15, 0])
      assert.equal((await back.start("back", { failBack: true, accept: ["setting"] })).topics, 1)
    },
    { isSecured: true },
  ))

test("a record that differs in its key, value, timestamp or headers is found", () =>
  withTwoClusters(async (a, b) => {
    const record = { topic: "t", key: "k", value: "", timestamp: 5 }
    const changes = [{}, { key: "x" }, { value: null }, { timestamp: 6 }, { headers: { h: "1" } }]
    await Promise.all([a.create("t"), b.create("t")])
    await a.producer.sendAll(changes.map(() => record))
    await b.producer.sendAll(changes.map((change) => ({ ...record, ...change })))
    const subject = copyingSubject(a.admin, b.admin)
    assertHas(
      await compareClusters(async () => subject, comparisonRequest("compare", {})),
      /harm records t-0: .*0 are missing here and 4 differ. The first has offset 1/,
    )
  }))

test("many differences of one kind hide no harmful one", () => {
  const found = new Findings()
  for (let index = 0; index < 10_000; index++) found.note("group", `g${index}`, "it is further here")
  found.harm("group", "last", "it has no offset")
  const { differences, omitted } = found.result()
  assert.deepEqual([differences[0]!.name, differences.length + omitted, omitted > 9000], ["last", 10_001, true])
})

test("the partitions of a large topic hide no other topic", () => {
  const found = new Findings()
  for (let index = 0; index < 1000; index++) found.harm("records", `large-${index}`, "it has more")
  found.harm("records", "small-0", "it has more")
  assertHas(found.result(), /small-0/, /harm records large: 995 more/)
})
