// Package sites joins clusters into a fleet. A hub is a cluster with Sites and Releases, and a site is one with an Uplink.
//
// A site calls any node of its hub about once a minute (link), with the digest of its report. The hub stores a report only when it
// has changed (hub). From the reports, the hub works out which commit each wave has, and makes an order for each site (waves).
// The site stores the order, and writes its commit and values into its own GitSources (uplink). From there on it is `holon follow`.
//
// Invariants, with what checks them:
//
//  1. Nothing in a site waits for the hub, and nothing expires while it is away (TestASiteGoesOnWithoutItsHubOrItsFirstNode in node).
//  2. No record, member, voter or cluster key crosses the link (TestOnlyTheseFieldsCrossTheLink).
//  3. A site's key reads that site's order and writes that site's report, which is bounded and not trusted
//     (TestAStolenSiteReachesNoOtherAndCanBeShutOut in node, TestBadReportsAreRefused).
//  4. A site's serial never falls, until a person joins it again. A rollback is a greater serial (TestASerialNeverFalls).
//  5. Only a verified order changes a source, and only one that it names (TestOnlyTheHubsOrderForThisSiteOpens, TestWhatAnOrderDoesNotNameStays).
//  6. Nothing of a commit is applied until its files and images are in the site (TestImagesAreGatheredBeforeTheyAreNeeded,
//     TestAReleaseWaitsForItsImages in testnet/live).
//  7. Serials and waves advance by the hub's voters. Without a majority of them, a hub serves what was approved
//     (TestAHubWithoutAMajorityServesOnlyWhatWasApproved in node). A site prefers a node that reaches most members
//     (TestASiteLeavesANodeThatIsCutOffFromItsHub).
//  8. A hub takes no serial from a report, and gives no order to a site that is ahead of it (TestARestoredHubWaitsForAPerson).
//  9. A calm fleet writes to no disk (TestACalmOrSilentSiteCostsNoWrite in node).
//  10. A call ends for lack of progress, never for its whole time (TestACallEndsOnlyWhenNothingMoves).
package sites
