package main

import "github.com/urfave/cli/v2"

func (con *console) clusterCommand() *cli.Command {
	return &cli.Command{
		Name:  "cluster",
		Usage: "inspect and manage the cluster",
		Description: `Examples:
  ringraft cluster status
  ringraft cluster transfer 2 --to n3
  ringraft cluster config set max-bytes 1GiB`,
		Subcommands: []*cli.Command{
			con.clusterStatusCommand(),
			con.clusterHealthCommand(),
			con.clusterEventsCommand(),
			con.clusterWatchCommand(),
			con.clusterMembersCommand(),
			con.clusterPlanCommand(),
			con.clusterTransferCommand(),
			con.clusterGroupsCommand(),
			con.clusterDrainCommand(),
			con.clusterUndrainCommand(),
			con.clusterReplaceCommand(),
			con.clusterRemoveCommand(),
			con.clusterRecoverCommand(),
			con.clusterReadersCommand(),
			con.clusterConfigCommand(),
			con.clusterUpgradeCheckCommand(),
			con.clusterUpgradeCommand(),
		},
	}
}
