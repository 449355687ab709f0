#include "consul/model/applications.h"

bool registrations_exist(const struct registrations *registrations)
{
	return registrations->services.count > 0 || registrations->checks.count > 0;
}

void registrations_release(struct registrations *registrations)
{
	strv_release(&registrations->services);
	strv_release(&registrations->checks);
	strv_release(&registrations->sessions);
	strv_release(&registrations->healthy);
	strv_release(&registrations->session_ids);
	strv_release(&registrations->locked_keys);
	free(registrations->locks_gap);
	err_release(&registrations->err);
	err_release(&registrations->copy_err);
	*registrations = (struct registrations){ 0 };
}
