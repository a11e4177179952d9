/** Names the settings with which operators decide which brokers give up their roles. */

/** `ottla cluster demote` stores it for a broker. */
export const demotedSetting = "ottla.broker.demoted"

export const probationSetting = "ottla.broker.probation.enable"
