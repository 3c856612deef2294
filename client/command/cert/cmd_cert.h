/* cmd_cert: the verbs of this room, for its table in verbs_cert.c. Each returns the exit code. */
#ifndef QUOIT_CLIENT_CMD_CERT_H
#define QUOIT_CLIENT_CMD_CERT_H

#include "client/command/cli.h"

int cmd_cert_init(struct cli *cli);
int cmd_cert_authority(struct cli *cli);
int cmd_cert_node(struct cli *cli);
int cmd_cert_user(struct cli *cli);
int cmd_cert_token(struct cli *cli);
int cmd_cert_revoke(struct cli *cli);
int cmd_cert_crl(struct cli *cli);
int cmd_cert_show(struct cli *cli);

#endif
