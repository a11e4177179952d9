/** Names the topic of the running queries. The main thread of a server imports only this file of the service. */
export const queriesTopic = "_ottla_queries"
