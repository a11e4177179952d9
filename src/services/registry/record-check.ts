/**
 * Checks that the records of a batch name schemas that are registered for their topic, for a broker.
 *
 * As in Confluent's broker, the payload is not decoded, and a key or value that is null passes. A known id is checked
 * without a wait. An unknown one is refused only after the newest schemas were read.
 */
import { lastHeader, schemaHeaderNames, unframe } from "../../client/schema/wire-format.js"
import type { SchemaRule } from "../../core/config/log-config.js"
import type { Env } from "../../core/env/env.js"
import type { RefusedBatch } from "../../core/protocol/batch-validator.js"
import { Errors } from "../../core/protocol/errors.js"
import { boundedRecordsOf } from "../../core/protocol/record-batch.js"
import { nodeRecordBytesMax } from "../../core/protocol/record-outline.js"
import { RegistryError } from "./errors.js"
import { parsedVersion } from "./parsing.js"
import type { RegistryState, Version } from "./state.js"
import { RegistryStore, reasonOf, type StoreOptions } from "./store.js"
import { defaultContext } from "./subjects.js"

/** Bytes of records that are checked before other requests get their turn. A record counts with some overhead. */
const stepBytesMax = 4 << 20
const recordOverheadBytes = 200
/** Time between log lines about a registry that cannot be read. */
const warningIntervalMs = 10_000

interface Fault {
  readonly index: number
  readonly message: string
  /** A newer state of the registry can change the result. */
  readonly isUnknown: boolean
}

/** Parsing stops the broker's thread, and the cache of parsed schemas is small and is emptied by deletions. */
const recordNames = new WeakMap<Version, string | undefined>()

function subjectOf(state: RegistryState, topic: string, { part, strategy }: SchemaRule, version: Version) {
  if (strategy === "TopicNameStrategy") return `${topic}-${part}`
  try {
    if (!recordNames.has(version)) recordNames.set(version, parsedVersion(state, version).parsed.fullName)
    const fullName = recordNames.get(version)
    return fullName && (strategy === "RecordNameStrategy" ? fullName : `${topic}-${fullName}`)
  } catch (error) {
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

function isRegistered(state: RegistryState, topic: string, rule: SchemaRule, schema: number | string): boolean {
  const versions =
    typeof schema === "number" ? state.withId(defaultContext, schema) : state.withGuid(defaultContext, schema)
  for (const each of versions) if (!each.deleted && each.subject === subjectOf(state, topic, rule, each)) return true
  return false
}

/** Returns the first fault. */
function* faultOf(
  state: RegistryState,
  topic: string,
  rules: readonly SchemaRule[],
  batch: Buffer,
): Generator<undefined, Fault | undefined> {
  const passed = rules.map(() => new Set<number | string>())
  let index = 0
  let bytes = 0
  for (const record of boundedRecordsOf(batch)) {
    if (record.isOutline)
      return {
        index,
        isUnknown: false,
        message: `It is too large to be checked: the limit is ${nodeRecordBytesMax} bytes.`,
      }
    for (const [at, rule] of rules.entries()) {
      const { part, strategy } = rule
      const payload = record[part]
      if (payload === null) continue
      const schema = unframe(payload, lastHeader(record.headers, schemaHeaderNames[part]))?.schema
      if (schema === undefined) return { index, isUnknown: false, message: `The ${part} has no schema id.` }
      if (passed[at]!.has(schema)) continue
      if (!isRegistered(state, topic, rule, schema)) {
        const subject = strategy === "TopicNameStrategy" ? `${topic}-${part}` : `of the ${strategy}`
        const message = `The schema ${schema} of the ${part} is not registered in the subject ${subject}.`
        return { index, isUnknown: true, message }
      }
      passed[at]!.add(schema)
    }
    index++
    bytes += recordOverheadBytes + (record.key?.length ?? 0) + (record.value?.length ?? 0)
    if (bytes < stepBytesMax) continue
    bytes = 0
    yield
  }
  return undefined
}

const refusalOf = (fault: Fault | undefined): RefusedBatch | undefined =>
  fault && {
    ok: false,
    error: Errors.INVALID_RECORD,
    message: `Record ${fault.index} of the batch fails the schema validation of the topic. ${fault.message}`,
    recordErrors: [{ index: fault.index, message: fault.message }],
  }

export class RecordCheck {
  readonly #store: RegistryStore
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: Env,
    options: StoreOptions,
  ) {
    this.#store = new RegistryStore(env, options)
  }

  check(
    topic: string,
    rules: readonly SchemaRule[],
    batch: Buffer,
  ): RefusedBatch | undefined | Promise<RefusedBatch | undefined> {
    const state = this.#store.recent
    const first = state && faultOf(state, topic, rules, batch).next()
    if (first?.done === true && first.value?.isUnknown !== true) return refusalOf(first.value)
    return this.#checkWithNewest(topic, rules, batch)
  }

  async #checkWithNewest(
    topic: string,
    rules: readonly SchemaRule[],
    batch: Buffer,
  ): Promise<RefusedBatch | undefined> {
    const { state, failure } = await this.#store.newest()
    if (state !== undefined) {
      const steps = faultOf(state, topic, rules, batch)
      let step = steps.next()
      for (; step.done !== true; step = steps.next())
        await new Promise<void>((resolve) => this.env.timers.soon(resolve))
      if (failure === undefined || step.value?.isUnknown !== true) return refusalOf(step.value)
    }
    const reason = reasonOf(failure!)
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#warnedMs > warningIntervalMs) {
      this.#warnedMs = nowMs
      this.env.log.log("warn", "the schemas of records cannot be checked", { topic, reason })
    }
    // Producers send the records again after the first error, and give up after the second.
    const error = failure!.retriable ? Errors.NOT_ENOUGH_REPLICAS : Errors.POLICY_VIOLATION
    return { ok: false, error, message: `The schemas cannot be checked: ${reason}` }
  }

  close(): Promise<void> {
    return this.#store.close()
  }
}
