/** Names and reads the headers of a job: its priority, tenant, first place, only group and event id. */
import { murmur2 } from "../base/murmur2.js"
import type { RecordHeader } from "./record-batch.js"

export const priorityHeader = "ottla-priority"
export const tenantHeader = "ottla-tenant"
/** `1 TOPIC PARTITION OFFSET LETTER`: a version, the first place of the job, and the letter that was sent back. */
export const redrivenHeader = "ottla-redriven"
/** `1 TOPIC GROUP`: a version, the topic to which a redrive has appended this copy, and the group that it is for. */
export const onlyForHeader = "ottla-only-for"
/** An outbox gives it to each record. */
export const eventIdHeader = "ottla-event-id"

/** Brokers compare only so many bytes. */
export const tenantBytesMax = 255
const priorityBytesMax = 40

interface Job {
  readonly headers: readonly RecordHeader[]
}

export const headerOf = ({ headers }: Job, name: string): Buffer | undefined =>
  headers.findLast(({ key }) => key === name)?.value ?? undefined

/** 0 unless the header is a safe integer as text. */
export function priorityOf(job: Job): number {
  const text = headerOf(job, priorityHeader)?.toString("latin1", 0, priorityBytesMax) ?? ""
  return Number.isSafeInteger(Number(text)) ? Number(text) || 0 : 0
}

/** Empty without the header. */
export const tenantOf = (job: Job): string => headerOf(job, tenantHeader)?.toString("utf8", 0, tenantBytesMax) ?? ""

/** A hash of a tenant, by which brokers and workers count its running jobs. Tenants with equal hashes count as one. */
export type TenantId = number

export const noTenant: TenantId = 0

export function tenantIdOf(job: Job): TenantId {
  const name = headerOf(job, tenantHeader)
  return name?.length ? murmur2(name, Math.min(name.length, tenantBytesMax)) : noTenant
}

export interface Place {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
}

export function redrivenOf(job: Job): { origin: Place; letter: string } | undefined {
  const text = headerOf(job, redrivenHeader)?.toString() ?? ""
  const [, topic, partition, offset, letter] = /^1 (\S+) (\d{1,9}) (\d{1,19}) (\S+)$/.exec(text) ?? []
  if (topic === undefined) return undefined
  return { origin: { topic, partition: Number(partition), offset: BigInt(offset!) }, letter: letter! }
}

export const onlyForText = (topic: string, group: string): string => `1 ${topic} ${group}`

/** The header counts only in its topic, because programs pass headers on to their results and dead letters. */
export function isForOtherGroup(record: Job & { readonly topic: string }, group: string): boolean {
  if (record.headers.length === 0) return false
  const text = headerOf(record, onlyForHeader)?.toString()
  return text?.startsWith(onlyForText(record.topic, "")) === true && text !== onlyForText(record.topic, group)
}
