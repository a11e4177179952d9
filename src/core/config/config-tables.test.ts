import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import type { Setting } from "./config-entry.js"
import { brokerConfigFamily } from "./config-layers.js"
import { type ConfigScope, configEntry, configTables } from "./config-tables.js"
import { parseConfig } from "./parse.js"
import { loadServerConfig } from "./server-config.js"

/** Kafka 4.4.0's settings, read from its ConfigDef objects. */
const kafka = JSON.parse(
  readFileSync(join(process.cwd(), "src/core/config/testdata/configs.json"), "utf8"),
) as (Setting & {
  scope: ConfigScope
  required?: boolean
})[]

/** Settings of functions that Ottla lacks. Ottla refuses them as unknown, because they would have no effect. */
const lacking = [
  /assignor\.offload\.enable$/,
  /^group\.share\.dlq\.manager\.class\.name$/,
  /streams\.(assignors|assignor\.name|rack\.aware\.assignment\.tags|topology\.description\.plugin\.class)$/,
  /streams\..*(acceptable\.recovery\.lag|warmup\.replicas|task\.offset\.interval\.ms)$/,
  /remote\.copy\.lag\.(bytes|ms)$/,
  /^max\.decompressed\.message\.bytes$/,
  /^sasl\.oauthbearer\.allow\.unverified\./,
]

/** With Kafka's default, offsets can expire before the records after them. */
const ownDefaults: Readonly<Record<string, { default: string }>> = {
  "offsets.retention.minutes": { default: "525600" },
}

/** What Kafka declares too, by name. */
const factsOf = (scope: ConfigScope, entries: readonly Setting[]): Map<string, unknown[]> =>
  new Map(
    entries.map((entry) => [
      entry.name,
      [
        entry.type,
        entry.default,
        entry.valid,
        entry.emptyAllowed ?? true,
        entry.nullAllowed ?? false,
        entry.serverDefault,
        entry.internal,
        entry.dynamicOnly,
        scope === "broker" ? entry.updateMode : entry.synonyms,
      ],
    ]),
  )

for (const scope of ["broker", "topic", "group", "client-metrics"] as const) {
  test(`the ${scope} settings equal Kafka's, and new ones have a prefix`, () => {
    const theirs = kafka
      .filter((entry) => entry.scope === scope && !lacking.some((pattern) => pattern.test(entry.name)))
      .map(({ scope: _, required, ...entry }) => ({ ...entry, default: required ? undefined : entry.default }))
      .map((entry) => ({ ...entry, ...ownDefaults[entry.name] }))
    const ours = configTables[scope].filter(
      ({ name }) => !/^(ottla\.|confluent\.|mirror\.|rsm\.|rlmm\.|super\.users$|allow\.everyone\.)/.test(name),
    )
    assert.deepEqual(factsOf(scope, ours), factsOf(scope, theirs))
    for (const { name, synonyms } of scope === "broker" ? theirs : [])
      if (synonyms !== undefined) assert.deepEqual(new Set(brokerConfigFamily(name)), new Set([name, ...synonyms]))
    assert.equal(new Set(configTables[scope].map(({ name }) => name)).size, configTables[scope].length)
  })

  test(`every ${scope} setting has a description of one sentence`, () => {
    for (const { text } of configTables[scope]) assert.match(text, /^[A-Z`].*[^.]\.$/)
  })

  test(`every default of a ${scope} setting is valid`, () => {
    // Exactly one of these two is set, so both may be empty.
    const emptyMeansUnset = new Set(["controller.quorum.bootstrap.servers", "controller.quorum.voters"])
    for (const entry of configTables[scope]) {
      if (entry.default === undefined || emptyMeansUnset.has(entry.name)) continue
      const parsed = parseConfig(entry, entry.default)
      assert.ok(parsed.ok, `${entry.name}: ${JSON.stringify(parsed)}`)
    }
  })
}

test("references between settings are valid", () => {
  const references = (entry: Setting) => [
    ...(entry.serverDefault === undefined ? [] : [entry.serverDefault]),
    ...(entry.synonyms ?? []).map((synonym) => synonym.split(" * ")[0]!),
  ]
  const names = [...configTables.broker, ...configTables.topic, ...configTables.group].flatMap(references)
  assert.deepEqual(
    names.filter((name) => configEntry("broker", name) === undefined),
    [],
  )
})

test("a setting of Apache Kafka that Ottla lacks does not count as misspelt", () => {
  const unknown = kafka.filter(({ scope, name }) => scope === "broker" && configEntry(scope, name) === undefined)
  assert.ok(unknown.length > 0)
  assert.deepEqual(loadServerConfig({ properties: unknown.map(({ name }) => `${name}=1`).join("\n") }).errors, [])
})
