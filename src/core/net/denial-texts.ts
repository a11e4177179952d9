/**
 * Writes and recognizes the reasons why a peer refuses a connection. They also arrive inside other errors and in the
 * reports of brokers, where only the text is left.
 */
const noLogin = ", but none is configured"
const noTls = ", but TLS is not configured"

export const requiresLogin = (mechanisms: readonly string[]): string =>
  `requires a SASL login (${mechanisms.join(", ")})${noLogin}`

export const requiresTls = `requires TLS${noTls}`

/** Whether the message ends with one of these two reasons. */
export const lacksSecurity = (message: string): boolean => message.endsWith(noLogin) || message.endsWith(noTls)

export const refusedLogin = (mechanism: string): string => `refused the ${mechanism} login`

/** Undefined: the message is not about a refused login. */
export const refusedMechanismOf = (message: string): string | undefined =>
  new RegExp(refusedLogin("(\\S+)")).exec(message)?.[1]
