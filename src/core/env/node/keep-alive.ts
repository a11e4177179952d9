/** Has the options that turn on TCP keep-alive, for Node's servers and sockets. */

/** Load balancers and NAT forget a connection after a minute or more without a packet, and tell neither side. */
export const tcpKeepAlive = { keepAlive: true, keepAliveInitialDelay: 45_000 } as const
