/** Reads the messages in which a registry says why a schema is not compatible. */

export interface Break {
  readonly type: string | null
  readonly path: string | null
  readonly description: string
}

const differenceForm = /^\{errorType:\s*['"](\w+)['"],\s*description:\s*['"](.*?)['"](?:,\s*additionalInfo:.*)?\}$/s
/** Messages that describe the old version. */
const contextForm = /^\{(oldSchema|oldSchemaVersion|validateFields|compatibility):/

/** Confluent's registry and Ottla's have a form for messages. Others are kept as they are. */
export const breaksOf = (messages: readonly string[]): Break[] =>
  messages
    .filter((message) => !contextForm.test(message))
    .map((message) => {
      const [, type = null, description = message] = differenceForm.exec(message) ?? []
      return { type, path: /'(#|#?\/[^']*)'/.exec(description)?.[1] ?? null, description }
    })

/** The version that the schema does not fit, and the level of the check. */
export function comparedIn(messages: readonly string[]): { version: string | undefined; level: string | undefined } {
  const version = messages.map((message) => /^\{oldSchemaVersion: (\d+)/.exec(message)?.[1]).find(Boolean)
  const level = messages
    .map((message) => /^\{(?:validateFields.*)?compatibility: '(\w+)'/.exec(message)?.[1])
    .find(Boolean)
  return { version, level }
}
