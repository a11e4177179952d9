/** Names the setting that `ottla cluster demote` stores for a broker. */

export const demotedSetting = "ottla.broker.demoted"
