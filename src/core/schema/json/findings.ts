/** Names and describes the changes that make two JSON schemas incompatible. The names are Confluent's. */
import type { Comparison, Difference } from "../format.js"
import type { LimitStem } from "./model.js"

/** Shared definitions can make the number of paths exponential. */
export const differencesMax = 1000
/** Of all paths together. The first difference is always reported. */
const pathCharsMax = 1_000_000

const added = "The {reader} schema has a rule at path '{path}' that the {writer} schema does not have"
const stricter = "The rule at path '{path}' allows less in the {reader} schema than in the {writer} schema"
const changed = "The rule at path '{path}' differs between the {reader} schema and the {writer} schema"
const otherType = "The type at path '{path}' in the {reader} schema does not include the type in the {writer} schema"
const addedToOpen =
  "The {reader} schema describes '{path}', where the {writer} schema has an open content model and allows any value"
const required = "The {reader} schema requires the property at path '{path}', and the {writer} schema does not"
const removed = "The {writer} schema has '{path}', which the closed content model of the {reader} schema forbids"
const notCovered = "Only one schema lists '{path}', and the {reader} schema allows less there than the {writer} schema"

/** Changes that are always allowed have no name here. */
const descriptions = {
  SCHEMA_ADDED: added,
  TYPE_CHANGED: otherType,
  TYPE_NARROWED: otherType,
  PATTERN_ADDED: added,
  PATTERN_CHANGED: changed,
  MULTIPLE_OF_ADDED: added,
  MULTIPLE_OF_EXPANDED: stricter,
  MULTIPLE_OF_CHANGED: changed,
  UNIQUE_ITEMS_ADDED: added,
  ENUM_ARRAY_NARROWED: stricter,
  ENUM_ARRAY_CHANGED: changed,
  COMBINED_TYPE_CHANGED: otherType,
  COMBINED_TYPE_SUBSCHEMAS_CHANGED: otherType,
  PRODUCT_TYPE_EXTENDED: "The {reader} schema has more conditions at path '{path}' than the {writer} schema",
  SUM_TYPE_NARROWED: "The {reader} schema has fewer alternatives at path '{path}' than the {writer} schema",
  NOT_TYPE_EXTENDED: stricter,
  REQUIRED_ATTRIBUTE_ADDED: required,
  DEPENDENCY_ARRAY_ADDED: added,
  DEPENDENCY_ARRAY_EXTENDED: stricter,
  DEPENDENCY_ARRAY_CHANGED: changed,
  DEPENDENCY_SCHEMA_ADDED: added,
  ADDITIONAL_PROPERTIES_REMOVED: stricter,
  ADDITIONAL_PROPERTIES_NARROWED: stricter,
  ADDITIONAL_ITEMS_REMOVED: stricter,
  ADDITIONAL_ITEMS_NARROWED: stricter,
  UNEVALUATED_PROPERTIES_REMOVED: stricter,
  UNEVALUATED_PROPERTIES_NARROWED: stricter,
  UNEVALUATED_ITEMS_REMOVED: stricter,
  UNEVALUATED_ITEMS_NARROWED: stricter,
  OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL: addedToOpen,
  REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL: addedToOpen,
  REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL: addedToOpen,
  ITEM_ADDED_TO_OPEN_CONTENT_MODEL: addedToOpen,
  REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL: required,
  PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL: removed,
  ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL: removed,
  PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL: notCovered,
  PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL: notCovered,
  ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL: notCovered,
  ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL: notCovered,
}

export type Change = keyof typeof descriptions | `${LimitStem}_${"ADDED" | "INCREASED" | "DECREASED"}`

export const lenientChanges: ReadonlySet<Change> = new Set<Change>([
  "ADDITIONAL_PROPERTIES_REMOVED",
  "ADDITIONAL_PROPERTIES_NARROWED",
  "UNEVALUATED_PROPERTIES_REMOVED",
  "UNEVALUATED_PROPERTIES_NARROWED",
  "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
  "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL",
  "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
  "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
  "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
])

export interface Finding {
  /** From the pair of nodes that has the finding: empty, or with a slash first. */
  readonly path: string
  /** A change, or the findings of an inner pair, which has at least one. */
  readonly found: Change | readonly Finding[]
}

export function describe(findings: readonly Finding[], { isReaderNew }: Comparison): Difference[] {
  const sentences: Readonly<Partial<Record<Change, string>>> = descriptions
  const differences: Difference[] = []
  const stack = [{ prefix: "", rest: findings.values() }]
  let pathChars = 0
  while (stack.length > 0 && differences.length < differencesMax && pathChars < pathCharsMax) {
    const { prefix, rest } = stack.at(-1)!
    const finding = rest.next().value
    if (finding === undefined) stack.pop()
    else if (typeof finding.found !== "string")
      stack.push({ prefix: prefix + finding.path, rest: finding.found.values() })
    else {
      const type = finding.found
      const path = `#${prefix + finding.path || "/"}`
      const description = (sentences[type] ?? (type.endsWith("_ADDED") ? added : stricter))
        .replace("{reader}", isReaderNew ? "new" : "old")
        .replace("{writer}", isReaderNew ? "old" : "new")
        .replace("{path}", () => path)
      // Confluent reports this type without a path.
      differences.push({ type, path: type === "SCHEMA_ADDED" ? undefined : path, description })
      pathChars += path.length
    }
  }
  return differences
}
