# These values make the chart hashicorp/consul use the servers of @name@.
# Install the chart in the servers' namespace.
