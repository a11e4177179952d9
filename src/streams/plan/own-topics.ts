/**
 * Names the topics that an application has beside those of its topology.
 *
 * They do not end like the name of a changelog, so tools that do not know them ignore them.
 */
export const formatsTopic = (applicationId: string): string => `${applicationId}-ottla-codecs`
export const offsetCopiesTopic = (applicationId: string): string => `${applicationId}-ottla-offsets`

/** Also those of a join by a foreign key. */
export const isRepartitionTopicOf = (applicationId: string, topic: string): boolean =>
  topic.startsWith(`${applicationId}-`) && /-(repartition|subscription-(registration|response)-topic)$/.test(topic)
