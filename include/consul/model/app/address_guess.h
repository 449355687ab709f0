/* consul/model/app/address_guess.h - finds the address of an application whose settings have unknown names. Pure. */
#ifndef CONSUL_MODEL_APP_ADDRESS_GUESS_H
#define CONSUL_MODEL_APP_ADDRESS_GUESS_H

#include "consul/model/app/app.h"

/* Returns the first flag or variable that has "consul" in its name and seems to be an address, or NULL. A new string. */
char *app_guess_address_name(const struct app_container *scope) __attribute__((warn_unused_result));

/* If the spec does not reveal the address, takes it from the newest line of app->log that shows a request to Consul. */
void app_take_address_from_log(struct app *app);

#endif
