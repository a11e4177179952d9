/** Recognises by their names the topics that brokers do not call internal, but that Ottla creates for its own state. */
import { retryInfix } from "../../core/config/letter-topics.js"
import { internalSuffix } from "../../streams/inspect/applications.js"

/** `APPLICATION-NAME-changelog`, and so on. A user's `orders-changelog` lacks one of these parts. */
export const isOfStreamApplication = (name: string): boolean =>
  internalSuffix.test(name.slice(name.indexOf("-") + 1)) || /-ottla-(?:codecs|offsets)$/.test(name)

const isOfQueue = (name: string): boolean => name.includes(retryInfix) || name.endsWith(".redrive-progress")

/** Dead letters belong to the user, whatever the name of their group is. */
export const isOttlaTopic = (name: string): boolean =>
  !name.endsWith("dead-letters") &&
  (name === "_schemas" || /^__?ottla[_-]/.test(name) || isOfStreamApplication(name) || isOfQueue(name))
