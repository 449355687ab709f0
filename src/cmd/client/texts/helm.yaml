# Values for the chart hashicorp/consul, with the servers of @name@. Install it in their namespace.
