/** Decides about a record without a key in an operator that needs one: a grouping, a table or a repartition. */
import type { Message, Step } from "../engine/step.js"

/** Throws, because the result would silently lack the record. A deletion has nothing to add, so it is only counted. */
export function withoutKey(step: Step, { value }: Message): void {
  if (step.node.dropsNullKeys) step.drop("null key")
  else if (value === null) step.drop("null value")
  else
    throw new Error(
      "it has no key. Give it one with selectKey or in the function of groupBy, or remove such records with filter. " +
        "In place of table(topic), write stream(topic).filter(...).toTable()",
    )
}
