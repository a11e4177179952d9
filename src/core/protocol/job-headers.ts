/** Names and reads the headers with the priority, the tenant and the first place of a job. */
import type { RecordHeader } from "./record-batch.js"

export const priorityHeader = "ottla-priority"
export const tenantHeader = "ottla-tenant"
/** `1 TOPIC PARTITION OFFSET LETTER`: a version, the first place of the job, and the letter that was sent back. */
export const redrivenHeader = "ottla-redriven"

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
