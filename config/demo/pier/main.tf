variable "name" {
  type = string
}

variable "lamp" {
  description = "The model of the pier's lamp"
  type        = string
  default     = "halogen"
}

resource "terraform_data" "lamp" {
  input = var.lamp
}

# Only the old pier needs a new mast for another lamp.
resource "terraform_data" "mast" {
  triggers_replace = var.name == "old" ? var.lamp : "any lamp"
}
