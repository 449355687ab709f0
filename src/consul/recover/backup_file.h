/* For raft_copy.c. */
#include "consul/recover/backup_file.h"
