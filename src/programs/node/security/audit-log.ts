/**
 * Writes the audit log of a node as JSON lines. Refusals also go to the node's log.
 *
 * Changes and refusals have separate files, so that a stranger's failed logins cannot remove the lines about changes.
 * Refusals that are repeated or too many are counted instead of written.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import { type Audit, type AuditEvent, textCharactersMax } from "../../../core/security/audit.js"
import { anonymous, type Identity } from "../../../core/security/identity.js"
import { RotatingFile } from "./rotating-file.js"

/** Equal refusals in this time have one line at once, and one with their number at its end. */
export const refusalWindowMs = 5000
/** Different refusals in this time: of all clients, and of one principal at one address. */
export const refusalsPerWindowMax = 1000
export const refusalsPerSenderMax = 100

type Entry = Readonly<Record<string, unknown>> & { readonly event: string }

export class AuditLog implements Audit {
  /** Including those without a line. */
  refusedRequests = 0
  #files: { readonly changes: RotatingFile; readonly refusals: RotatingFile } | undefined
  readonly #recent = new Map<string, { readonly entry: Entry; repeated: number }>()
  readonly #linesBySender = new Map<string, number>()
  #omitted = 0
  #window: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly nodeId: number,
  ) {}

  /** Until this is called, there are no files. Errors: DiskError. */
  async writeTo(directory: string, bytesMax: number): Promise<void> {
    await this.env.disk.makeDirectory(directory)
    const file = (kind: string) =>
      new RotatingFile(this.env, `${directory}/audit-${this.nodeId}-${kind}.jsonl`, bytesMax / 2)
    this.#files = { changes: file("changes"), refusals: file("refusals") }
  }

  record(
    event: AuditEvent,
    { principal, address, isNode }: Identity,
    details: Readonly<Record<string, unknown>>,
  ): void {
    // Requests of a node to itself have no login.
    const entry = {
      event,
      principal: isNode && principal === anonymous ? `Node:${this.nodeId}` : principal,
      address,
      ...details,
    }
    if (event === "request refused") this.refusedRequests++
    if (event === "changed") this.#files?.changes.append(this.#line(entry))
    else this.#refusal(entry, `${address} ${principal}`)
  }

  /** Resolves when all lines are on the disk. */
  async close(): Promise<void> {
    this.#endWindow()
    const files = this.#files
    this.#files = undefined
    await Promise.all([files?.changes.written(), files?.refusals.written()])
  }

  #refusal(entry: Entry, sender: string): void {
    this.#window ??= this.env.timers.after(refusalWindowMs, () => this.#endWindow())
    const lines = this.#linesBySender.get(sender) ?? 0
    if (lines >= refusalsPerSenderMax || this.#recent.size >= refusalsPerWindowMax) {
      this.#omitted++
      return
    }
    const key = jsonOf(entry)
    const known = this.#recent.get(key)
    if (known !== undefined) known.repeated++
    else {
      const shortened: Entry = JSON.parse(key)
      this.#recent.set(key, { entry: shortened, repeated: 0 })
      this.#linesBySender.set(sender, lines + 1)
      this.#writeRefusal(shortened)
    }
  }

  #endWindow(): void {
    this.#window?.cancel()
    this.#window = undefined
    for (const { entry, repeated } of this.#recent.values())
      if (repeated > 0) this.#writeRefusal({ ...entry, repeated })
    if (this.#omitted > 0) this.#writeRefusal({ event: "refusals omitted", count: this.#omitted })
    this.#recent.clear()
    this.#linesBySender.clear()
    this.#omitted = 0
  }

  #writeRefusal(entry: Entry): void {
    const { event, ...fields } = entry
    this.env.log.log("warn", event, fields)
    this.#files?.refusals.append(this.#line(entry))
  }

  #line(entry: Entry): string {
    return `${jsonOf({ time: new Date(this.env.clock.wallMs()).toISOString(), node: this.nodeId, ...entry })}\n`
  }
}

/** Also escapes the characters that JSON allows, but that end a line or control a terminal. */
const jsonOf = (entry: Entry): string =>
  JSON.stringify(entry, (_, value: unknown) =>
    typeof value === "string" && value.length > textCharactersMax ? `${value.slice(0, textCharactersMax)}...` : value,
  ).replace(
    /[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  )
