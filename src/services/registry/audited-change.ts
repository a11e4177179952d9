/** Makes a change of the registry, and gives the audit log a line for each stored record. */
import type { ReportedLine } from "../../core/security/audit.js"
import type { RegistryServices } from "./call.js"
import { readEntry, type StoredRecord } from "./records.js"
import type { Change, RegistryState } from "./state.js"

/** Schemas and rules are omitted, because they are large and may contain secrets. */
function lineOf(record: StoredRecord): ReportedLine | undefined {
  const entry = readEntry(record)
  const operation = record.value === null ? "delete" : "set"
  switch (entry?.kind) {
    case "schema": {
      const { subject, version, value } = entry
      const change = value === undefined ? "delete version permanently" : value.deleted ? "delete version" : "register"
      return { operation: change, subject, version, id: value?.id }
    }
    case "config": {
      const { subject, value } = entry
      const settings = value && Object.keys(value).join()
      return {
        operation: `${operation} config`,
        subject,
        settings,
        compatibility: value?.compatibilityLevel ?? undefined,
        alias: value?.alias ?? undefined,
      }
    }
    case "mode":
      return { operation: `${operation} mode`, subject: entry.subject, mode: entry.value }
    case "context":
      return { operation: `${operation} context`, context: entry.context }
    case "deleted subject":
      return { operation: "delete subject", subject: entry.subject }
    case "cleared subject":
      return { operation: "clear subject", subject: entry.subject }
    default:
      return undefined
  }
}

/** Errors: as `RegistryStore.change`. */
export async function auditedChange<T>(
  { store, audit }: Pick<RegistryServices, "store" | "audit">,
  decide: (state: RegistryState) => Change<T>,
): Promise<T> {
  if (audit === undefined) return store.change(decide)
  const { records, result } = await store.change((state) => {
    const change = decide(state)
    return { records: change.records, result: change }
  })
  const lines = records.map(lineOf).filter((line) => line !== undefined)
  if (lines.length > 0)
    await audit(
      "changed",
      lines.map((line) => ({ api: "SchemaRegistry", ...line })),
    )
  return result
}
