/**
 * DescribeUserScramCredentials and AlterUserScramCredentials: list, set and remove the passwords of users.
 *
 * They need Describe and Alter on the cluster. Source: KIP-554; Kafka's ScramImage.
 */
import { alterCredential, type CredentialChange } from "../../controller/rules/credentials.js"
import { recordsPerStep } from "../../controller/metadata-controller.js"
import { credentialKey } from "../../metadata/image.js"
import { shortened } from "../../controller/rules/name-length.js"
import { Errors } from "../../../core/protocol/errors.js"
import { alterUserScramCredentials } from "../../../core/protocol/messages/alter-user-scram-credentials.js"
import { describeUserScramCredentials } from "../../../core/protocol/messages/describe-user-scram-credentials.js"
import { scramMechanisms } from "../../../core/security/sasl/scram.js"
import { accessOf } from "../access/access.js"
import { controllerHandler, nodeHandler } from "../services.js"

const done = { errorCode: Errors.NONE, errorMessage: null }
const refused = { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED, errorMessage: null }

export const describeUserScramCredentialsHandler = nodeHandler(
  describeUserScramCredentials,
  (services, request, context) => {
    const asked = request.users ?? []
    if (!accessOf(services, context).mayCluster("describe"))
      return { ...refused, results: asked.map(() => ({ user: "", ...refused, credentialInfos: [] })) }
    const { credentials } = services.image()
    const isRepeated = new Map<string, boolean>()
    for (const { name } of asked) isRepeated.set(name, isRepeated.has(name))
    if (asked.length === 0) for (const { name } of credentials.values()) isRepeated.set(name, false)
    const results = [...isRepeated].map(([user, repeated]) => {
      const failed = (errorCode: number, text: string) => ({
        user,
        errorCode,
        errorMessage: `${text}: ${user}`,
        credentialInfos: [],
      })
      if (repeated)
        return failed(
          Errors.DUPLICATE_RESOURCE,
          "Cannot describe SCRAM credentials for the same user twice in a single request",
        )
      const credentialInfos = Object.values(scramMechanisms)
        .flatMap(({ code }) => credentials.get(credentialKey(code, user)) ?? [])
        .map(({ mechanism, iterations }) => ({ mechanism, iterations }))
      if (credentialInfos.length === 0)
        return failed(Errors.RESOURCE_NOT_FOUND, "Attempt to describe a user credential that does not exist")
      return { user, errorCode: Errors.NONE, errorMessage: "", credentialInfos }
    })
    return { errorCode: Errors.NONE, errorMessage: "", results }
  },
)

export const alterUserScramCredentialsHandler = controllerHandler(
  alterUserScramCredentials,
  async (services, request, context) => {
    const changes = new Map<string, CredentialChange[]>()
    for (const change of [...request.deletions, ...request.upsertions]) {
      if (!changes.has(change.name)) changes.set(change.name, [])
      changes.get(change.name)!.push(change)
    }
    const users = [...changes.keys()]
    if (!accessOf(services, context).mayCluster("alter"))
      return { results: users.sort().map((user) => ({ user: shortened(user), ...refused })) }
    const outcomes = await services.controller.submitSteps(users.length, (image, from) => {
      const results = users.slice(from, from + recordsPerStep).map((user) => alterCredential(image, changes.get(user)!))
      return { results, records: results.flatMap((result) => ("ok" in result ? [result.ok] : [])) }
    })
    return {
      results: outcomes.map((outcome, index) => ({
        user: shortened(users[index]!),
        ...("ok" in outcome ? done : outcome.failure),
      })),
    }
  },
)
