/** Turns the endpoints of running brokers into addresses for clients. */
export interface BrokerEndpoint {
  readonly name: string
  readonly host: string
  readonly port: number
}

export const addressesOf = (endpoints: readonly BrokerEndpoint[], listenerName?: string): string[] =>
  endpoints
    .filter(({ name }) => listenerName === undefined || name === listenerName)
    .map(({ host, port }) => (host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`))
