/**
 * Deletes groups for the commands, the HTTP API and the console: a queue with its retry topics.
 *
 * A retry topic has copies of jobs. A new queue with the same name would run them, and their originals too.
 */
import { retryInfix } from "../../core/config/letter-topics.js"
import { ClientError } from "../errors.js"
import { retryTopicOf } from "../../core/config/letter-topics.js"
import type { Admin } from "./admin.js"
import { allows, inquirerOf, metadataOf } from "./diagnosis/inquirer.js"
import { isNotFound } from "../cluster/routing.js"

/** Returns the retry topics that go with a group. Errors: ClientError, also if the user may not delete one. */
export async function retryTopicsToDelete(admin: Admin, group: string): Promise<string[]> {
  const { topics } = await metadataOf(inquirerOf(admin), null, true)
  // A name that would be invalid or too long ends with a hash.
  const names = new Set(topics.map(({ name }) => retryTopicOf(group, name!)))
  const own = topics.filter(({ name }) => name!.startsWith(group + retryInfix) || names.has(name!))
  if (own.length === 0) return []
  const [described] = await admin.describeGroups([group])
  // A queue has no group before its first member.
  if (described!.error !== undefined && !isNotFound(described!.error)) throw described!.error
  if (described!.error === undefined && described!.type !== "share") return []
  const kept = own.find((each) => !allows(each.topicAuthorizedOperations, "delete"))
  if (kept === undefined) return own.map(({ name }) => name!).sort()
  const what = `the queue ${group} is deleted with its retry topic, so the user needs Delete on the topic ${kept.name}`
  throw new ClientError("TOPIC_AUTHORIZATION_FAILED", what, false)
}

/** The group goes first, because its coordinator refuses while it has members. Errors: ClientError. */
export async function deleteGroupWith(admin: Admin, group: string, retryTopics: readonly string[]): Promise<void> {
  const { error } = (await admin.deleteGroups([group]))[0]!
  if (error !== undefined) throw error
  const left = (await admin.deleteTopics(retryTopics)).find((each) => each.error !== undefined)
  if (left === undefined) return
  const what = `the queue ${group} is deleted, but not its retry topic ${left.name}: ${left.error!.message}`
  throw new ClientError(left.error!.code, `${what}. Delete that topic before a worker starts`, false)
}
